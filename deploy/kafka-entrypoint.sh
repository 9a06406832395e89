#!/bin/bash
# The image's entry point. It replaces the start scripts of Apache's and Confluent's Kafka images, and passes every
# other command to container-entrypoint.sh. kafka-image-layout.sh links the names of those scripts to this file.
#   controller      with KAFKA_PROCESS_ROLES or a mounted properties file: configures, formats and starts a controller
#   check, release  runs that `kvorumd kafka` command with the same configuration
#   health          exits with 0 if the container's controller is running
# It needs bash, because dash drops variables such as KAFKA_LISTENER_NAME_A_SCRAM-SHA-256_SASL_JAAS_CONFIG.
set -euo pipefail

readonly mounted_file=/mnt/shared/config/server.properties
readonly secrets=/etc/kafka/secrets
readonly default_cluster_id=5L6g3nShT-eMCtK--X86sw # of Apache's image
readonly new_directory=/var/lib/kafka/data
readonly known_directories=("$new_directory" /tmp/kafka-logs /bitnami/kafka/data /opt/kafka/data)

declare -A settings=() stored=()
file=""      # the controller's properties
directory="" # its metadata directory
overrides=() # the flag that selects `directory`, if the properties do not name it

say() { echo "kafka-entrypoint: $*" >&2; }
fail() {
    say "$@"
    exit 1
}

# Usage: read_properties FILE ARRAY
# Only this script's own decisions use the result. kvorumd reads the file itself.
read_properties() {
    local -n properties=$2
    local line rest value continued='(^|[^\])(\\\\)*\\$'
    [[ -f $1 && -r $1 ]] || fail "cannot read $1 as user $UID. Check the path and the permissions."
    while read -r line || [[ $line ]]; do
        [[ $line != [#!]* ]] || continue
        while [[ $line =~ $continued ]]; do
            read -r rest || true
            line=${line%?}$rest
        done
        if [[ $line =~ ^([^=:[:space:]]+)[[:space:]]*[=:]?[[:space:]]*(.*)$ ]]; then
            value=${BASH_REMATCH[2]}
            # shellcheck disable=SC2034 # it refers to the caller's array
            properties["${BASH_REMATCH[1]}"]=${value//\\/}
        fi
    done < <(tr -d '\r' <"$1")
}

# Prints a property for each KAFKA_* variable. In a name, _ stands for a dot, __ for _ and ___ for a hyphen.
print_variables() {
    local variable key
    while IFS= read -rd '' variable; do
        key=${variable%%=*}
        case $key in
            KAFKA_VERSION | KAFKA_HOME | KAFKA_OPTS | KAFKA_*_OPTS | KAFKA_*LOG4J_* | KAFKA_JMX_*) ;;
            KAFKA_SSL_*STORE_FILENAME | KAFKA_SSL_*_CREDENTIALS) ;;
            KAFKA_?*)
                key=${key#KAFKA_}
                key=${key//_/.}
                key=${key//.../-}
                key=${key//../_}
                printf '%s=%s\n' "${key,,}" "${variable#*=}"
                ;;
        esac
    done < <(env -0 | sort -z)
}

# Prints the TLS properties that variables define through files in the secrets folder, unless they are already set.
print_secrets() {
    local pair variable key path
    for pair in KEYSTORE_FILENAME:keystore.location KEYSTORE_CREDENTIALS:keystore.password \
        TRUSTSTORE_FILENAME:truststore.location TRUSTSTORE_CREDENTIALS:truststore.password \
        KEY_CREDENTIALS:key.password; do
        variable=KAFKA_SSL_${pair%:*} key=ssl.${pair#*:}
        path=$secrets/${!variable:-}
        if [[ -z ${!variable:-} || ${settings[$key]:-} ]]; then
            continue
        elif [[ ! -r $path ]]; then
            # Kafka's images start too, because brokers and controllers often share their variables.
            say "warning: $variable is ignored, because user $UID cannot read $path"
        elif [[ $key == *.location ]]; then
            printf '%s=%s\n' "$key" "$path"
        else
            printf '%s=%s\n' "$key" "$(<"$path")"
        fi
    done
}

# Writes the mounted file and the variables into one private file. A later line overrides an earlier one.
write_properties() {
    local folder
    for folder in /opt/kafka/config /etc/kafka /tmp /dev/shm; do
        [[ -w $folder ]] && break
    done
    file=$folder/kvorum.properties
    [[ ! -e $mounted_file ]] || read_properties "$mounted_file" settings
    install -m 600 /dev/null "$file"
    {
        [[ ! -e $mounted_file ]] || cat "$mounted_file"
        printf '\n\n'
        print_variables
    } >>"$file"
    read_properties "$file" settings
    print_secrets >>"$file"
}

refuse_bitnami() {
    local names=("${!KAFKA_CFG_@}")
    ((${#names[@]} == 0)) ||
        fail "Bitnami's variables are not supported: ${names[*]}. Rename each KAFKA_CFG_* to KAFKA_*, and" \
            "KAFKA_KRAFT_CLUSTER_ID to CLUSTER_ID. Keep the volume at /bitnami/kafka, and run as its owner."
}

refuse_other_roles() {
    local roles=${settings[process.roles]:-}
    [[ ${roles,,} != *broker* ]] ||
        fail "process.roles (KAFKA_PROCESS_ROLES) is $roles, but this image has no broker. Keep Kafka's image for" \
            "brokers. To move combined nodes to separate controllers, see docs/kafka/migration.md."
    [[ $roles ]] || fail "process.roles is not set. Set KAFKA_PROCESS_ROLES=controller, or mount $mounted_file."
}

# Prints the path $1, or its nearest parent that exists.
existing_part() {
    local path=$1
    until [[ -e $path ]]; do path=$(dirname "$path"); done
    echo "$path"
}

# Reads the meta.properties of directory $1 into `stored`. Returns 1 only if that file is known not to exist.
is_formatted() {
    local visible
    visible=$(existing_part "$1")
    [[ ! -d $visible || -x $visible ]] ||
        fail "user $UID cannot look into $visible, which may hold this node's data. Run the container as its" \
            "owner, user $(stat -c %u "$visible")."
    [[ -e $1/meta.properties ]] || return 1
    stored=()
    read_properties "$1/meta.properties" stored
}

# Sets `directory` and `overrides`. Formatting next to the real data would create an empty cluster with the old id.
choose_directory() {
    local candidate found=()
    directory=${settings[metadata.log.dir]:-${settings[log.dirs]:-${settings[log.dir]:-}}}
    directory=${directory%%,*}
    directory=${directory%"${directory##*[! ]}"}
    [[ $directory != *\$\{* ]] ||
        fail "the metadata directory $directory comes from a config provider. Write the path itself in $file."
    if [[ $directory ]]; then
        is_formatted "$directory" && return
        for candidate in "${known_directories[@]}"; do
            if is_formatted "$candidate" && [[ ${stored[node.id]:-} == "${settings[node.id]:-}" ]]; then
                fail "$directory is not formatted, but $candidate has the data of node ${stored[node.id]:-}." \
                    "Set KAFKA_LOG_DIRS=$candidate, or remove that data."
            fi
        done
        return
    fi
    for candidate in "${known_directories[@]}"; do
        if is_formatted "$candidate"; then found+=("$candidate"); fi
    done
    ((${#found[@]} < 2)) ||
        fail "several directories have a meta.properties: ${found[*]}. Set KAFKA_LOG_DIRS to the one that KRaft uses."
    directory=${found[0]:-$new_directory}
    overrides=(--override "log.dirs=$directory")
    say "using $directory. Set KAFKA_LOG_DIRS=$directory before you return to Kafka's image."
}

is_on_volume() {
    local type target visible
    visible=$(existing_part "$directory")
    read -r type target < <(findmnt --noheadings --output FSTYPE,TARGET --target "$visible" | tail -1)
    [[ $target != / && $type != tmpfs && $type != ramfs ]]
}

# Succeeds if KRaft has written a log in the directory, and Kvorum has not used the directory yet.
is_move() { [[ ! -e $directory/kvorum ]] && compgen -G "$directory/__cluster_metadata-0/*.log" >/dev/null; }

refuse_unusable_directory() {
    local visible
    visible=$(existing_part "$directory")
    [[ -w $visible ]] ||
        fail "user $UID cannot write to $visible. Run the container as its owner, user $(stat -c %u "$visible")." \
            "The image kvorum-kafka runs as user 1000, like Kafka's images."
    if is_move && ! is_on_volume; then
        fail "KRaft's log in $directory is not on a volume, so it is lost with the container." \
            "Move it to a volume first."
    fi
    if grep -qsF confluent.metadata.version "$directory"/{,__cluster_metadata-0/}*.checkpoint; then
        fail "$directory holds the metadata of Confluent Server (cp-server), which has records that Apache Kafka" \
            "lacks. Keep Confluent's image for this cluster."
    fi
}

# Checks the role, and chooses and checks the metadata directory. `settings` must be complete.
prepare() {
    refuse_other_roles
    choose_directory
    refuse_unusable_directory
}

prepare_from_variables() {
    refuse_bitnami
    write_properties
    prepare
    ((${#overrides[@]} == 0)) || echo "log.dirs=$directory" >>"$file"
}

# Usage: start FILE [FLAG...]
start() {
    is_on_volume || say "warning: $directory is not on a volume, so the metadata is lost with the container"
    # Health checks look for the name of Kafka's main class with pgrep.
    exec -a kafka.Kafka kvorumd kafka start "$@"
}

run() {
    prepare_from_variables
    if ! is_formatted "$directory"; then
        kvorumd kafka format --config "$file" --cluster-id="${CLUSTER_ID:-$default_cluster_id}" --ignore-formatted
    elif [[ ${CLUSTER_ID:-} && $CLUSTER_ID != "${stored[cluster.id]:-}" ]]; then
        fail "CLUSTER_ID is $CLUSTER_ID, but $directory/meta.properties has cluster.id=${stored[cluster.id]:-}." \
            "Correct the variable, or mount the right volume."
    fi
    start "$file"
}

check() {
    prepare_from_variables
    is_formatted "$directory" ||
        fail "$directory has no KRaft log. Run the check with --volumes-from the controller's container. If you" \
            "did, the log is not on a volume, and replacing the container would lose it. Move it to a volume first."
    exec kvorumd kafka check "$file" "$@"
}

# Prepares for one of Kafka's scripts, whose properties are in `file`. The arguments are its flags.
prepare_from_file() {
    local word previous=""
    read_properties "$file" settings
    for word in "$@"; do
        if [[ $previous == --override || $word == --override=* ]] && [[ ${word#--override=} =~ ^([^=]+)=(.*)$ ]]; then
            settings["${BASH_REMATCH[1]}"]=${BASH_REMATCH[2]}
        fi
        previous=$word
    done
    prepare
}

# Usage: server_start FILE [--override KEY=VALUE]...
server_start() {
    [[ ${1:-} != -daemon ]] || fail "-daemon is not supported, because a container needs a foreground process. Omit it."
    (($# > 0)) || fail "usage: kafka-server-start FILE [--override KEY=VALUE]..."
    file=$1
    prepare_from_file "$@"
    start "$@" "${overrides[@]}"
}

storage() {
    local word previous=""
    case ${1:-} in
        format) shift ;;
        random-uuid)
            # Kafka avoids a leading hyphen, which would look like a flag.
            head -c 16 /dev/urandom | base64 | tr '+/' '-_' | sed 's/^-/A/; s/=//g'
            return
            ;;
        *) fail "kafka-storage ${1:-} is not supported. This image has only format and random-uuid." ;;
    esac
    for word in "$@"; do
        [[ $previous != -c && $previous != --config && $word != --config=* ]] || file=${word#--config=}
        previous=$word
    done
    [[ -z $file ]] || prepare_from_file "$@"
    exec kvorumd kafka format "$@" "${overrides[@]}"
}

# A controller that starts from Kafka's properties has no HTTP port, so this checks that it has a listening socket.
health() {
    local pid inode
    pid=$(pgrep --oldest --ns $$ --nslist mnt --full '^(kafka\.Kafka|[^ ]*kvorumd) kafka start ') ||
        exec kvorumd check live
    while read -r inode; do
        [[ -z $(find "/proc/$pid/fd" -lname "socket:\[$inode\]" -print -quit 2>/dev/null) ]] || return 0
    done < <(cat /proc/net/tcp{,6} 2>/dev/null | awk '$4 == "0A" { print $10 }')
    fail "the controller does not listen yet"
}

# Kvorum's own variables take precedence, because its controllers may share an environment file with brokers.
has_kafka_configuration() {
    [[ -z ${KVORUM_NODE_ID:-} && (${KAFKA_PROCESS_ROLES:-}${KAFKA_CFG_PROCESS_ROLES:-} || -e $mounted_file) ]]
}

name=${0##*/}
case ${name%.sh}:${1:-} in
    run:*) run ;;
    kafka-server-start:*) server_start "$@" ;;
    kafka-storage:*) storage "$@" ;;
    *:check) check "${@:2}" ;;
    *:release)
        prepare_from_variables
        exec kvorumd kafka release "$file" "${@:2}"
        ;;
    *:health) health ;;
    *)
        if [[ $* == controller ]] && has_kafka_configuration; then run; fi
        exec /usr/local/bin/container-entrypoint.sh "$@"
        ;;
esac
