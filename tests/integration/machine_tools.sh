#!/usr/bin/env bash
# Emulates ssh, sudo, systemctl, journalctl and apt-get for the machines of machines.py. The name
# that the script is called by selects the tool.
set -eu
tool=${0##*/}
tools=$(dirname "$(readlink -f "$0")")

fail() {
    echo "$tool: $*" >&2
    exit 1
}

# Like the real ssh, passes standard input to the command unless -n is given.
run_ssh() {
    local input=cat
    if [[ $1 == -n ]]; then
        shift
        input=true
    fi
    local host=$1 pid kept
    shift
    pid=$(cat "$tools/../$host/pid" 2>/dev/null) || fail "Could not resolve hostname $host"
    mapfile -t kept < <(env | grep -E '^(PATH|LD_PRELOAD|[A-Z]+SAN_OPTIONS)=')
    $input | nsenter --target "$pid" --mount --uts --net env -i --chdir=/run "${kept[@]}" bash -c "$*"
}

run_sudo() {
    if [[ $1 == -u ]]; then
        local user=$2
        shift 2
        exec setpriv --reuid "$user" --regid "$user" --clear-groups "$@"
    fi
    exec "$@"
}

# Prints a setting from the unit file, or from the last drop-in file that has it.
setting() {
    local file=/etc/systemd/system/$unit.service
    cat "$file" "$file".d/*.conf 2>/dev/null | sed -n "s/^$1=//p" | tail -n 1
}

is_running() { [[ -e /run/$unit.pid && ! -e /run/$unit.code ]]; }

start_unit() {
    is_running && return
    local user directory command from
    user=$(setting User)
    directory=/var/lib/$(setting StateDirectory)
    read -ra command <<<"$(setting ExecStart)"
    command[0]=${command[0]##*/} # of the tested programs
    if [[ $(stat -c %U "$directory" 2>/dev/null) != "$user" ]]; then
        install -d -m 700 "$directory"
        chown -R "$user:$user" "$directory"
    fi
    touch "/run/$unit.log"
    from=$(stat -c %s "/run/$unit.log")
    rm -f "/run/$unit.pid" "/run/$unit.code"
    setsid "$tools/systemctl" watch "$unit" setpriv --reuid "$user" --regid "$user" --clear-groups \
        "${command[@]}" </dev/null >>"/run/$unit.log" 2>&1 &
    [[ $(setting Type) == notify ]] || return 0
    until tail -c "+$((from + 1))" "/run/$unit.log" | grep -qE '^kvorumd (waiting|ready) '; do
        if [[ -e /run/$unit.code ]]; then
            fail "Job for $unit.service failed. See \"systemctl status $unit\" and \"journalctl -u $unit\""
        fi
        read -rt 0.05 <> <(:) || true
    done
}

stop_unit() {
    is_running || return 0
    kill "$(cat "/run/$unit.pid")"
    until [[ -e /run/$unit.code ]]; do
        read -rt 0.05 <> <(:) || true
    done
}

# Runs as the parent of a service, and records how it exited.
watch_unit() {
    "$@" &
    echo $! >"/run/$unit.pid"
    local code=0
    wait $! || code=$?
    echo "$code" >"/run/$unit.code"
}

run_systemctl() {
    local verb=$1 now=0
    shift
    [[ $verb != daemon-reload ]] || return 0
    case $1 in
        --now) now=1 && shift ;;
        --property=ExecMainStatus) shift ;;
    esac
    unit=$1
    shift
    [[ -e /etc/systemd/system/$unit.service ]] || fail "Unit $unit.service not found"
    case $verb in
        start) start_unit ;;
        stop) stop_unit ;;
        restart) stop_unit && start_unit ;;
        enable) ((!now)) || start_unit ;;
        disable) ((!now)) || stop_unit ;;
        watch) watch_unit "$@" ;;
        show) echo "ExecMainStatus=$(cat "/run/$unit.code" 2>/dev/null || echo 0)" ;;
        *) fail "Unknown command verb $verb" ;;
    esac
}

run_journalctl() {
    [[ $1 == -u && $3 == -n && $# == 4 ]] || fail "it is called with -u UNIT -n LINES here"
    tail -n "$4" "/run/$2.log"
}

# Installs nothing, because only the programs under test are available.
run_apt-get() {
    local package=${*:$#}
    [[ $1 == install && $package == */* ]] || fail "a package's file is installed here, not $package"
    echo "Setting up $(cat "$package") ..."
}

"run_$tool" "$@"
