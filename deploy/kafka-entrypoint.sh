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

file=""      # the controller's properties
directory="" # its metadata directory
overrides=() # the flag that selects `directory`, if the properties do not name it

say() { echo "kafka-entrypoint: $*" >&2; }
fail() {
    say "$@"
    exit 1
}

# Prints a property for each KAFKA_* variable. In a name, _ stands for a dot, __ for _ and ___ for a hyphen.
print_variables() {
    local variable key
    while IFS= read -rd '' variable; do
        # An empty variable must not hide the value from the secrets folder.
        [[ ! $variable =~ ^KAFKA_SSL_[A-Z]+_(LOCATION|PASSWORD)=$ ]] || continue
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

# Prints the TLS properties that variables define through files in the secrets folder.
print_secrets() {
    local pair variable key path
    for pair in KEYSTORE_FILENAME:keystore.location KEYSTORE_CREDENTIALS:keystore.password \
        TRUSTSTORE_FILENAME:truststore.location TRUSTSTORE_CREDENTIALS:truststore.password \
        KEY_CREDENTIALS:key.password; do
        variable=KAFKA_SSL_${pair%:*} key=ssl.${pair#*:}
        path=$secrets/${!variable:-}
        if [[ -z ${!variable:-} ]]; then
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
    [[ ! -e $mounted_file ]] || [[ -f $mounted_file && -r $mounted_file ]] ||
        fail "cannot read $mounted_file as user $UID. Check the path and the permissions."
    install -m 600 /dev/null "$file"
    {
        print_secrets
        [[ ! -e $mounted_file ]] || LC_ALL=C sed '1s/^\xef\xbb\xbf//' "$mounted_file" # without a byte-order mark
        printf '\n\n'
        print_variables
    } >>"$file"
}

refuse_bitnami() {
    local names=("${!KAFKA_CFG_@}")
    ((${#names[@]} == 0)) ||
        fail "Bitnami's variables are not supported: ${names[*]}. Rename each KAFKA_CFG_* to KAFKA_*, and" \
            "KAFKA_KRAFT_CLUSTER_ID to CLUSTER_ID. Keep the volume at /bitnami/kafka, and run as its owner."
}

# Prints the path $1, or its nearest parent that exists.
existing_part() {
    local path=$1
    until [[ -e $path ]]; do path=$(dirname "$path"); done
    echo "$path"
}

is_formatted() { [[ -e $directory/meta.properties ]]; }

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

refuse_format_outside_volume() {
    is_formatted || is_on_volume || [[ ${ALLOW_EPHEMERAL_METADATA:-} == true ]] ||
        fail "$directory is not on a volume, so the metadata would be lost with the container. Mount a volume" \
            "there, or set ALLOW_EPHEMERAL_METADATA=true for a disposable cluster."
}

# Sets `directory` and `overrides`, and checks the directory. The arguments are flags of `kvorumd kafka directory`.
prepare() {
    local answer
    answer=$(kvorumd kafka directory "$file" "$@") || exit 1
    directory=${answer#* }
    if [[ $answer == chosen* ]]; then
        overrides=(--override "log.dirs=$directory")
        say "using $directory. Set KAFKA_LOG_DIRS=$directory before you return to Kafka's image."
    fi
    refuse_unusable_directory
}

prepare_from_variables() {
    refuse_bitnami
    write_properties
    prepare ${CLUSTER_ID:+"--cluster-id=$CLUSTER_ID"}
    ((${#overrides[@]} == 0)) || echo "log.dirs=$directory" >>"$file"
}

# Usage: start FILE [FLAG...]
start() {
    is_on_volume || say "warning: $directory is not on a volume, so the metadata is lost with the container"
    # Health checks look for the name of Kafka's main class with pgrep.
    exec -a kafka.Kafka kvorumd kafka start "$@"
}

# Usage: run [NAME=VALUE]...
run() {
    local word
    for word in "$@"; do
        if [[ $word == ?*=* ]]; then export "${word?}"; fi
    done
    prepare_from_variables
    refuse_format_outside_volume
    if ! is_formatted; then
        kvorumd kafka format --config "$file" --cluster-id="${CLUSTER_ID:-$default_cluster_id}" --ignore-formatted
    fi
    start "$file"
}

check() {
    prepare_from_variables
    is_formatted ||
        fail "$directory has no KRaft log. Run the check with --volumes-from the controller's container. If you" \
            "did, the log is not on a volume, and replacing the container would lose it. Move it to a volume first."
    exec kvorumd kafka check "$file" "$@"
}

# Prepares for one of Kafka's scripts, whose properties are in `file`. The arguments are its flags.
prepare_from_file() {
    local word previous="" flags=()
    for word in "$@"; do
        if [[ $previous == --override || $word == --override=* ]]; then flags+=(--override "${word#--override=}"); fi
        previous=$word
    done
    prepare "${flags[@]}"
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
    if [[ $file ]]; then
        prepare_from_file "$@"
        refuse_format_outside_volume
    fi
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
    run:*) run "$@" ;;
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
