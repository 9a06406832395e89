#!/usr/bin/env bash
# From a clean checkout to a running cluster: installs what is missing, builds, formats and starts
# three controllers on loopback and three demo brokers, creates a topic, shows the quorum and what
# each broker has applied, then the live stream until Ctrl-C, which leaves no process behind.
#   --once           exit 0 after the demonstration
#   --secure         with TLS and ACLs: certificates for all, and a user who may only read
#   --kafka          run three stock Kafka brokers instead of the demo brokers, produce and consume,
#                    and kill the active controller (uses KAFKA_HOME, or fetches Kafka with Maven)
#   --etcd           also serve etcd's API, to a tenant without a login (with --secure, to User:admin)
#   --etcd-port E    the same on E, E+1 and E+2 (default 2379)
#   --release        build optimized programs, which takes about three times as long
#   --bin-dir DIR    use the programs in DIR instead of building them
#   --data-dir DIR   keep the data there (default: a temporary directory, removed at the end)
#   --base-port P    clients on P, P+1, P+2; controllers on P+10 …; HTTP on P+20 … (default 7400)
#                    With --kafka, controllers use only P … and P+20 …, and brokers P+40 …
set -euo pipefail
caller_dir=$PWD
cd "$(dirname "$0")/.."

usage() { sed -n '2,15s/^# \{0,1\}//p' "$0"; }
fail() {
    temporary=0 # the logs it may name are worth keeping
    echo "quickstart: $*" >&2
    exit 1
}

once=0
secure=0
kafka=0
etcd_port=""
preset=quick
bin=""
data_dir=""
base_port=7400
while (($# > 0)); do
    case "$1" in
        --once) once=1 ;;
        --secure) secure=1 ;;
        --kafka) kafka=1 ;;
        --etcd) etcd_port=${etcd_port:-2379} ;;
        --etcd-port)
            etcd_port=${2:?--etcd-port needs a number}
            shift
            ;;
        --release) preset=release ;;
        --bin-dir)
            bin=${2:?--bin-dir needs a directory}
            [[ $bin == /* ]] || bin=$caller_dir/$bin
            shift
            ;;
        --data-dir)
            data_dir=${2:?--data-dir needs a directory}
            [[ $data_dir == /* ]] || data_dir=$caller_dir/$data_dir
            shift
            ;;
        --base-port)
            base_port=${2:?--base-port needs a number}
            shift
            ;;
        -h | --help)
            usage
            exit 0
            ;;
        *)
            usage >&2
            exit 2
            ;;
    esac
    shift
done
[[ $base_port =~ ^[0-9]+$ ]] && ((base_port >= 1 && base_port <= 65513)) ||
    fail "--base-port $base_port: a number from 1 to 65513 is needed (22 ports above it are used)"

port_offsets=(0 1 2 10 11 12 20 21 22)
if ((kafka)); then
    ((!secure)) || fail "--kafka cannot be combined with --secure; docs/kafka/security.md shows how to secure the Kafka listener"
    ((base_port <= 65493)) || fail "--base-port $base_port: with --kafka, the highest base port is 65493"
    port_offsets=(0 1 2 20 21 22 40 41 42)
fi

for offset in "${port_offsets[@]}"; do
    port=$((base_port + offset))
    if (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
        fail "port $port is taken; stop what listens there, or choose others with --base-port"
    fi
done

if [[ -n $etcd_port ]]; then
    ((!kafka)) || fail "--etcd cannot be combined with --kafka, because tenants and Kafka exclude each other"
    [[ $etcd_port =~ ^[1-9][0-9]{0,4}$ ]] && ((etcd_port <= 65533)) ||
        fail "--etcd-port $etcd_port: a number from 1 to 65533 is needed (2 ports above it are used)"
    for port in "$etcd_port" $((etcd_port + 1)) $((etcd_port + 2)); do
        if [[ " ${port_offsets[*]} " == *" $((port - base_port)) "* ]] ||
            (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
            fail "port $port is taken; stop what listens there, or choose others with --etcd-port"
        fi
    done
    command -v etcdctl >/dev/null || deploy/install-deps.sh --etcd ||
        echo "quickstart: etcdctl could not be installed; curl works without it" >&2
fi

programs=(kvorumd kvorumctl)
((kafka)) || programs+=(demo_broker)
for program in "${programs[@]}"; do
    [[ -z $bin || -x $bin/$program ]] || fail "$bin has no $program; install it there, or omit --bin-dir to build it"
done
if ((kafka)); then
    command -v java >/dev/null || fail "Kafka needs Java. Install a JDK, version 25."
    exec {download}< <(deploy/kafka/fetch.sh) # runs during the build
fi
if [[ -z $bin ]]; then
    echo "building (the first time takes some minutes) ..."
    deploy/build.sh "$preset" "${programs[@]}"
    bin=$PWD/build/$preset/bin
fi
if ((kafka)); then
    read -r -u "$download" kafka_bin || fail "Kafka could not be downloaded; the reason is above"
fi

temporary=0
if [[ -z $data_dir ]]; then
    data_dir=$(mktemp -d "${TMPDIR:-/tmp}/kvorum-quickstart.XXXXXX")
    temporary=1
else
    mkdir -p "$data_dir"
    data_dir=$(cd "$data_dir" && pwd)
fi

# The daemons get sessions of their own, so that a terminal's Ctrl-C reaches this script only and
# they are stopped in order.
pids=() # three controllers, then the others
end_processes() {
    (($# == 0)) || kill -TERM "$@" 2>/dev/null || true
    local pid
    for pid in "$@"; do
        for _ in {1..100}; do
            kill -0 "$pid" 2>/dev/null || break
            read -rt 0.1 <> <(:) || true
        done
        kill -KILL "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done
}
stop_all() {
    trap - EXIT INT TERM
    # Brokers first, so that they can say goodbye to somebody; controllers after them.
    end_processes "${pids[@]:3}"
    end_processes "${pids[@]:0:3}"
    ((temporary)) && rm -rf "$data_dir"
    return 0
}
trap stop_all EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# What the caller's shell has for another cluster would be read by everything that is started here.
unset KVORUM_TLS_DIRECTORY KVORUM_TLS_CA_FILE
certificates=$data_dir/certificates
if ((secure)) && [[ ! -e $certificates ]]; then
    "$bin/kvorumctl" tls dev-certificates "$certificates" --users reader >/dev/null
fi
host=127.0.0.1
endpoints=""
if ((kafka)); then
    source deploy/kafka/controllers.sh
else
    [[ ! -e $data_dir/controller-1.properties ]] ||
        fail "$data_dir was created with --kafka; choose another --data-dir"
    if [[ ! -e $data_dir/voters ]]; then
        voters=""
        for node in 1 2 3; do
            voters+="${voters:+,}$node@$host:$((base_port + 9 + node)):$("$bin/kvorumd" random-id)"
        done
        echo "$voters" >"$data_dir/voters"
    fi
    voters=$(<"$data_dir/voters")
    [[ $voters == 1@* ]] || fail "$data_dir was created with --kafka; choose another --data-dir"
    [[ $voters == 1@$host:$((base_port + 10)):* ]] ||
        fail "$data_dir was made with another --base-port: its voters are $voters"
fi

# Starts the first, second or third controller.
start_controller() {
    local node=$1 dir=$data_dir/controller-$1 flags=()
    if ((kafka)); then
        start_kafka_controller "$node"
        return
    fi
    if [[ ! -e $dir/meta.properties ]]; then
        "$bin/kvorumd" format --data-dir "$dir" --cluster-id quickstart \
            --node-id "$node" --initial-voters "$voters"
    fi
    ((secure)) && flags=(--tls-directory "$certificates/controller-$node"
        --authorization on --super-users User:admin)
    [[ -z $etcd_port ]] || flags+=(--etcd-listener "$host:$((etcd_port + node - 1))")
    setsid "$bin/kvorumd" run --data-dir "$dir" --client-listener "$host:$((base_port + node - 1))" \
        --controller-listener "$host:$((base_port + 9 + node))" \
        --http-listener "$host:$((base_port + 19 + node))" "${flags[@]}" \
        >"$data_dir/controller-$node.log" 2>&1 &
    pids[node - 1]=$!
}
for node in 1 2 3; do
    start_controller "$node"
    endpoints+="${endpoints:+,}$host:$((base_port + node - 1))"
done

export KVORUM_ENDPOINTS=$endpoints
((secure)) && export KVORUM_TLS_DIRECTORY=$certificates/admin
ctl=("$bin/kvorumctl")
# Asking is not waiting: as long as nobody leads, each question may be refused at once.
give_up=$((SECONDS + 60))
until "${ctl[@]}" --timeout 2s status >/dev/null 2>&1; do
    for i in 0 1 2; do
        if ! kill -0 "${pids[i]}" 2>/dev/null; then
            tail -n 5 "$data_dir/controller-$((i + 1)).log" >&2
            fail "controller $((i + 1)) stopped; its log is above"
        fi
    done
    ((SECONDS < give_up)) || fail "no leader within a minute; see $data_dir/controller-*.log"
    read -rt 0.1 <> <(:) || true
done

if ((kafka)); then
    source deploy/kafka/demonstration.sh
    exit 0
fi

for broker in 1 2 3; do
    security=()
    ((secure)) && security=(--tls-directory "$certificates/broker-$broker")
    setsid "$bin/demo_broker" --id "$broker" --endpoints "$endpoints" --rack "rack-$broker" \
        --advertise "$host:$((9091 + broker))" "${security[@]}" >"$data_dir/broker-$broker.log" 2>&1 &
    pids+=($!)
done

# A topic of three replicas can be placed once three brokers are active and have said what they have
# applied.
active() { "${ctl[@]}" broker list | awk '$2 == "active" && $4 ~ /^[0-9]+$/' | wc -l; }
give_up=$((SECONDS + 60))
until (($(active) >= 3)); do
    ((SECONDS < give_up)) || fail "the brokers are not active; see $data_dir/broker-*.log"
    read -rt 0.1 <> <(:) || true
done

echo
echo "== a topic, and the steps of the write that creates it"
if ! "${ctl[@]}" topic get quickstart >/dev/null 2>&1; then
    "${ctl[@]}" topic create quickstart --partitions 6 --replication-factor 3 --wait applied --timeline
fi
"${ctl[@]}" topic get quickstart
echo
echo "== the quorum"
"${ctl[@]}" quorum describe
echo
echo "== the brokers, and what each has applied"
"${ctl[@]}" broker list
if ((secure)); then
    echo
    echo "== who may do what"
    "${ctl[@]}" status
    "${ctl[@]}" whoami
    if [[ $("${ctl[@]}" acl list --principal User:reader) != *User:reader* ]]; then
        "${ctl[@]}" acl create --principal User:reader --operation describe --resource-type topic \
            --name quickstart
    fi
    as_reader=("${ctl[@]}" --tls-directory "$certificates/reader")
    "${as_reader[@]}" whoami
    "${as_reader[@]}" topic list
    echo "and what it may not:"
    code=0
    "${as_reader[@]}" topic delete quickstart || code=$?
    ((code == 8)) || fail "deleting as a user who may only read ended with $code instead of 8"
fi

if [[ -n $etcd_port ]]; then
    principal=User:ANONYMOUS scheme=http tls_flags=""
    if ((secure)); then
        principal=User:admin scheme=https
        tls_flags=" --cacert $certificates/admin/ca.crt --cert $certificates/admin/tls.crt --key $certificates/admin/tls.key"
    fi
    url=$scheme://$host
    echo
    echo "== a tenant, which is a private etcd"
    if ! "${ctl[@]}" tenant describe quickstart >/dev/null 2>&1; then
        "${ctl[@]}" tenant create quickstart --principal "$principal"
    fi
    echo "   etcdctl --endpoints $url:$etcd_port,$url:$((etcd_port + 1)),$url:$((etcd_port + 2))$tls_flags put greeting hello"
    echo "   curl$tls_flags $url:$etcd_port/v3/kv/range -d '{\"key\": \"Z3JlZXRpbmc=\"}'"
fi

if ((once)); then
    echo
    echo "quickstart: done"
    exit 0
fi
echo
echo "== the live stream (Ctrl-C ends everything). In another terminal:"
echo "   export KVORUM_ENDPOINTS=$endpoints"
((secure)) && echo "   export KVORUM_TLS_DIRECTORY=$KVORUM_TLS_DIRECTORY"
echo "   $bin/kvorumctl topic create orders --partitions 6 --replication-factor 3 --wait applied --timeline"
echo "   kill -9 ${pids[0]}   # controller 1; logs are in $data_dir"
"${ctl[@]}" watch --from now &
watch_pid=$!
pids+=("$watch_pid")
wait "$watch_pid"
