# The Kafka part of deploy/quickstart.sh, which sources this file once the controllers have a leader.
# It uses that script's variables and functions, and adds its processes to `pids`.
# shellcheck shell=bash disable=SC2154

servers=$host:$((base_port + 40)),$host:$((base_port + 41)),$host:$((base_port + 42))

# Usage: wait_until DESCRIPTION COMMAND...
wait_until() {
    local deadline=$((SECONDS + 180)) pid
    until "${@:2}"; do
        for pid in "${pids[@]:3}"; do
            kill -0 "$pid" 2>/dev/null || fail "a Kafka process exited; see the logs in $data_dir"
        done
        ((SECONDS < deadline)) || fail "timed out waiting for $1; see the logs in $data_dir"
        read -rt 0.2 <> <(:) || true
    done
}

start_broker() {
    local name=$data_dir/broker-$1
    cat >"$name.properties" <<EOF
$broker_config
node.id=$1
listeners=PLAINTEXT://$host:$((base_port + 39 + $1))
log.dirs=$name
min.insync.replicas=2

# These settings keep a demonstration small and quick.
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=4194304
EOF
    "$kafka_bin/kafka-storage" format --config "$name.properties" --cluster-id quickstart \
        --ignore-formatted >"$name.log" 2>&1 || fail "could not format broker $1; see $name.log"
    setsid "$kafka_bin/kafka-server-start" "$name.properties" >>"$name.log" 2>&1 &
    pids+=($!)
}

# Prints a Kafka command and runs it against the brokers.
show() {
    echo "\$ $1 --bootstrap-server ${servers%%,*} ${*:2}"
    "$kafka_bin/$1" --bootstrap-server "${servers%%,*}" "${@:2}"
}

start_clients() {
    setsid "$kafka_bin/kafka-console-consumer" --bootstrap-server "$servers" --topic quickstart \
        --from-beginning >"$data_dir/consumed" 2>"$data_dir/consumer.log" &
    pids+=($!)
    exec {producer}> >(exec setsid "$kafka_bin/kafka-console-producer" --bootstrap-server "$servers" \
        --topic quickstart --sync >"$data_dir/producer.log" 2>&1)
    pids+=($!)
}

# Sends three messages, and prints each when the consumer has received it.
exchange_messages() {
    local number message
    for number in 1 2 3; do
        message="message $number $1, sent at $(date +%FT%T)"
        echo "$message" >&"$producer"
        wait_until "the consumer" grep -qsxF "$message" "$data_dir/consumed"
        echo "consumed: $message"
    done
}

active_controller() {
    "${ctl[@]}" -o json broker list | python3 -c 'import json, sys; print(json.load(sys.stdin)["header"]["leader_id"])'
}

echo
echo "== The first controller runs as: kvorumd kafka start $data_dir/controller-1.properties"
cat "$data_dir/controller-1.properties"

echo
echo "== The brokers' configuration"
broker_config=$("${ctl[@]}" kafka broker-config)
echo "$broker_config"

echo
echo "== Start three stock Kafka brokers"
for broker in 1 2 3; do
    start_broker "$broker"
done
for broker in 1 2 3; do
    wait_until "broker $broker" grep -q "Kafka Server started" "$data_dir/broker-$broker.log"
done
"${ctl[@]}" broker list

echo
echo "== Create a topic"
show kafka-topics --create --if-not-exists --topic quickstart --partitions 6 --replication-factor 3
"${ctl[@]}" topic get quickstart

echo
echo "== Produce and consume with Kafka's console clients"
start_clients
exchange_messages "before the failover"

killed=$(active_controller)
echo
echo "== Kill the active controller, $killed"
kill -KILL "${pids[killed - id_base - 1]}"
wait "${pids[killed - id_base - 1]}" 2>/dev/null || true
exchange_messages "after the failover"
show kafka-topics --create --if-not-exists --topic after-failover
echo "Controller $(active_controller) is active now."

echo
echo "== Restart controller $killed"
start_controller "$((killed - id_base))"
"${ctl[@]}" --timeout 60s status --wait healthy
exec {producer}>&-
end_processes "${pids[@]:6}"
pids=("${pids[@]:0:6}")

echo
echo "Kafka's tools are on your PATH after:"
echo "   export PATH=$kafka_bin:$bin:\$PATH"
if ((once)); then
    echo
    echo "quickstart: done"
    return
fi
echo
echo "== The cluster runs until you press Ctrl-C. Its logs are in $data_dir. In another terminal:"
echo "   export KVORUM_ENDPOINTS=$endpoints"
echo "   kafka-topics --bootstrap-server ${servers%%,*} --create --topic orders"
echo "   kafka-console-producer --bootstrap-server ${servers%%,*} --topic orders"
echo "   kvorumctl history"
echo "Metadata changes appear below."
"${ctl[@]}" watch --from now &
pids+=($!)
wait $!
