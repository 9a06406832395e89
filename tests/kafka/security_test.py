#!/usr/bin/env python3
"""Runs one broker for each way to authenticate to the controllers, and manages users and ACLs with Kafka's tools."""
import clusters
import messages
from controllers import FIRST_ID
from harness import run, say, wait_for
from installation import kafka_bin
from messages import error_codes
from security import password_of

TOPIC_AUTHORIZATION_FAILED, SASL_AUTHENTICATION_FAILED = 29, 58
# Without mapping rules, the certificate CN=broker-3 makes its holder broker 3, which then needs no ACL.
FLAGS = ["--kafka-authentication=mtls,PLAIN,SCRAM-SHA-512", "--kafka-principal-mapping-rules="]


def start_brokers(cluster):
    """Broker 1 uses SCRAM, broker 2 uses PLAIN, and broker 3 uses a certificate."""
    security = cluster.box.security
    overrides = {1: {}, 2: {"sasl.mechanism.controller.protocol": "PLAIN"}, 3: {
        "listener.security.protocol.map": "CONTROLLER:SSL,INTERNAL:SASL_SSL,USERS:SASL_SSL",
        "listener.name.controller.ssl.keystore.location": security.authority.issue("broker-3") / "keystore.pem"}}
    usual = security.broker
    security.broker = lambda node, *addresses: {**usual(node, *addresses), **overrides[node]}
    cluster.add_brokers(*overrides)


def check_blocked_broker_survives(cluster):
    cluster.controllers.ctl("acl", "block", "User:broker-3")
    cluster.controllers.nodes[FIRST_ID].expect("User:broker-3 may not fetch the log", 3)
    cluster.controllers.ctl("acl", "unblock", "User:broker-3")
    cluster.sync()
    say("a blocked broker keeps running, and catches up when it is unblocked")


def check_direct_clients(cluster):
    address = cluster.controllers.kafka_addresses[FIRST_ID]
    quorum = cluster.driver.admin(address, *messages.describe_quorum(), controllers=True)
    assert quorum.get("observers") == "[1, 2, 3]", quorum
    # The controller's certificate names only the address.
    refusal = cluster.driver.admin(address.replace("127.0.0.1", "localhost"), *messages.describe_quorum(),
                                   controllers=True)
    assert "SslAuthenticationException" in refusal["errorMessage"], refusal
    cluster.controllers.nodes[FIRST_ID].expect("the peer refused this controller's certificate")


def main():
    target = clusters.argument_parser(__doc__).parse_args().target
    with clusters.cluster("security", target, 1, flags=FLAGS, security="SCRAM-SHA-512",
                          has_own_settings=True) as cluster:
        start_brokers(cluster)
        security, broker = cluster.box.security, cluster.brokers[3]
        admin = cluster.box.write_properties("admin", security.client())
        alice = security.client("alice", "SCRAM-SHA-256")

        def tool(name, *arguments):
            output = run(kafka_bin() / name, "--bootstrap-server", broker.address, "--command-config", admin,
                         *arguments)
            cluster.sync()
            return output

        def errors(request):
            return error_codes(cluster.driver.wire(broker.users_address, *request, client=alice))

        def create(name):
            return messages.create_topics(messages.topic(name, 1, 3))

        cluster.admin(create("payroll"))
        assert errors(messages.describe_cluster()) == {SASL_AUTHENTICATION_FAILED}
        tool("kafka-configs", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config",
             f"SCRAM-SHA-256=[password={password_of('alice')}]")
        assert not errors(messages.describe_cluster())
        say("a user created with kafka-configs logs in")

        # The controller authorizes the first of these requests, and the broker authorizes the second.
        requests = (create("orders"), messages.metadata("orders"))
        assert [errors(request) for request in requests] == [{TOPIC_AUTHORIZATION_FAILED}] * 2
        rule = ("--allow-principal", "User:alice", "--operation", "Create", "--operation", "Read", "--topic", "ord",
                "--resource-pattern-type", "prefixed")
        tool("kafka-acls", "--add", *rule)
        assert not errors(requests[0])
        wait_for(lambda: not errors(requests[1]), "alice to see her topic")
        for request in (create("other"), messages.metadata("payroll"), messages.delete_topics("orders")):
            assert errors(request) == {TOPIC_AUTHORIZATION_FAILED}, request
        assert "User:alice" in cluster.controllers.ctl_text("history", "topic", "orders")
        tool("kafka-acls", "--remove", "--force", *rule)
        assert errors(create("orders-2")) == errors(requests[1]) == {TOPIC_AUTHORIZATION_FAILED}
        say("an ACL created with kafka-acls is enforced until it is removed")

        find = ("FindCoordinator", {"keyType": 0, "coordinatorKeys": ["group"]})
        wait_for(lambda: not error_codes(cluster.driver.wire(broker.address, *find)),
                 "broker 3 to create __consumer_offsets")
        assert "User:broker-3" in cluster.controllers.ctl_text("history", "topic", "__consumer_offsets")
        check_blocked_broker_survives(cluster)
        check_direct_clients(cluster)


if __name__ == "__main__":
    main()
