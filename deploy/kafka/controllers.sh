# Starts the controllers of `deploy/quickstart.sh --kafka` from Kafka's own properties.
# That script sources this file, which uses its variables and functions.
# shellcheck shell=bash disable=SC2154

id_base=9000 # Kafka brokers and controllers cannot share an id
kafka_voters=""
for node in 1 2 3; do
    kafka_voters+="${kafka_voters:+,}$((id_base + node))@$host:$((base_port + node - 1))"
done

[[ ! -e $data_dir/voters ]] ||
    fail "$data_dir was created without --kafka, or by an earlier release; choose another --data-dir"
if [[ -e $data_dir/controller-1.properties ]]; then
    grep -qxF "controller.quorum.voters=$kafka_voters" "$data_dir/controller-1.properties" ||
        fail "$data_dir was created with another --base-port; see $data_dir/controller-1.properties"
fi

# Prints the newest release whose features both Kvorum and these brokers support.
feature_release() {
    case $(echo "$kafka_bin"/../libs/kafka_2.13-*.jar) in
        */kafka_2.13-4.0.*) echo 4.0 ;;
        */kafka_2.13-4.1.*) echo 4.1 ;;
        */kafka_2.13-4.2.*) echo 4.2 ;;
        */kafka_2.13-4.3.*) echo 4.3 ;;
        *) echo 4.4 ;;
    esac
}

start_kafka_controller() {
    local name=$data_dir/controller-$1
    cat >"$name.properties" <<EOF
process.roles=controller
node.id=$((id_base + $1))
controller.quorum.voters=$kafka_voters
controller.listener.names=CONTROLLER
listeners=CONTROLLER://$host:$((base_port + $1 - 1))
log.dirs=$name
min.insync.replicas=2
kvorum.http-listener=$host:$((base_port + 19 + $1))
EOF
    "$bin/kvorumd" kafka format --config "$name.properties" --cluster-id quickstart \
        --release-version "$(feature_release)" --ignore-formatted
    setsid "$bin/kvorumd" kafka start "$name.properties" >"$name.log" 2>&1 &
    # shellcheck disable=SC2034 # quickstart.sh stops these processes
    pids[$1 - 1]=$!
}
