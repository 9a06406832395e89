#!/usr/bin/env python3
"""Runs all careless clients at once against three secured controllers with a 2 GiB cap on their address space.

No controller may exit, the leader must keep its epoch, a broker must start, and a quiet user's writes, watch and page
token must keep working. The quiet user's latency is printed, but not checked.
"""
import argparse
import re
import sys
import time

import noise
from tenants import BIN, CALL_TIMEOUT_S, Cluster, acl, outcome

MEMORY_CAP = 2 << 30
NOISE_START_S = 600
FLAGS = ["--broker-session-timeout-ms", "600000", "--client-max-connections", str(noise.MAX_CONNECTIONS)]


def await_value(watch, value):
    give_up = time.monotonic() + CALL_TIMEOUT_S
    for message in watch:
        for update in message.updates:
            assert not update.HasField("go_away"), f"the watch was ended: {update.go_away.message}"
            if any(record.entry.value == value for record in update.commit.records):
                return
        assert time.monotonic() < give_up, "the watch did not deliver a write"
    raise AssertionError("the watch has ended")


def measure(tenant, watch, count):
    """Returns the sorted latencies in milliseconds of writes, and of their arrival on the watch."""
    writes, events = [], []
    for _ in range(count):
        begin = time.perf_counter()
        value = str(begin).encode()
        tenant.call("Put", namespace="quiet", key="k", value=value)
        writes.append((time.perf_counter() - begin) * 1000)
        await_value(watch, value)
        events.append((time.perf_counter() - begin) * 1000)
    return sorted(writes), sorted(events)


def start_noise(cluster, names, scale):
    # The clients share the machine with the controllers, so they run at a lower priority.
    clients = [cluster.spawn("nice", "-n", "10", sys.executable, noise.__file__, BIN, name, cluster.certificates,
                             cluster.addresses[cluster.first_leader], str(scale)) for name in names]
    give_up = time.monotonic() + NOISE_START_S
    for name, client in zip(names, clients):
        while not client.find("^ready"):
            assert client.popen.poll() is None and time.monotonic() < give_up, f"{name} did not start:\n{client}"
            time.sleep(0.1)
    return clients


def report_latency(quiet, noisy):
    for what, before, after in zip(("write", "watch"), quiet, noisy):
        for label, rank in (("p50", len(before) // 2), ("p99", len(before) * 99 // 100)):
            print(f"{what} {label}: {before[rank]:.1f} ms without noise, {after[rank]:.1f} ms with noise, "
                  f"{after[rank] / before[rank]:.1f} times")


def report_resources(cluster):
    for node, process in cluster.nodes.items():
        resident, mapped = process.memory_mib("VmHWM"), process.memory_mib("VmPeak")
        print(f"controller {node}: at most {resident} MiB resident and {mapped} MiB of address space")
    refusals = re.findall(r'^kvorum_limit_refusals_total\{resource="(\w+)"\} ([1-9]\S*)',
                          cluster.scrape(), re.MULTILINE)
    print("refusals:", ", ".join(f"{resource} {count}" for resource, count in refusals))


def run(cluster, names, options):
    cluster.admin.call("CreateAcls", acls=[acl("stalled-backups", "CLUSTER", "kafka-cluster")])
    cluster.start_broker(1).freeze()  # keeps the waits for brokers open
    epoch = cluster.admin.call("DescribeQuorum").header.leader_epoch
    tenant = cluster.tenant("quiet")
    tenant.fill("quiet", 3, 1)
    watch = noise.watch(tenant)
    assert outcome(watch) == "OK"
    quiet = measure(tenant, watch, options.writes)

    clients = start_noise(cluster, names, options.scale)
    report_resources(cluster)
    token = tenant.call("List", namespace="quiet", page={"page_size": 1}).page.next_page_token
    cluster.start_broker(2)
    assert outcome(noise.watch(cluster.tenant("quiet"), prefix="new")) == "OK"
    assert outcome(cluster.admin.stream("DownloadBackup")) == "OK"
    assert tenant.ask("List", namespace="quiet", page={"page_size": 1, "page_token": token}) == "OK"
    noisy = measure(tenant, watch, options.writes)

    for process in [*cluster.nodes.values(), *clients]:
        assert process.popen.poll() is None, f"a process has exited:\n{process}"
    assert cluster.admin.call("DescribeQuorum").header.leader_epoch == epoch, "there was an election"
    report_latency(quiet, noisy)
    report_resources(cluster)


def main():
    parser = argparse.ArgumentParser(usage="%(prog)s BIN_DIR [options]", description=__doc__)
    parser.add_argument("--scale", type=float, default=1, help="multiply the number of calls by this factor")
    parser.add_argument("--writes", type=int, default=1000, help="measure this many writes in each phase")
    parser.add_argument("--only", default=",".join(noise.CLIENTS), help="run only these clients")
    options = parser.parse_args()
    with Cluster(3, ["quiet", *map(noise.user_of, noise.CLIENTS)], FLAGS, MEMORY_CAP) as cluster:
        try:
            run(cluster, options.only.split(","), options)
        except BaseException:
            for node, process in cluster.nodes.items():
                log = "".join([line for line in process.lines if " audit " not in line][-10:])
                print(f"controller {node}, exit code {process.popen.poll()}:\n{log}", file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
