"""Lets the runbooks run on `kvorumd kafka start`, with the changes that the manual's conventions name."""
import re

import machines
import typed_manual

FILE = "/etc/kafka/controller.properties"
FORMAT = f"sudo -u kvorum kvorumd kafka format --config {FILE} --cluster-id prod"
QUORUM = """controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=host-a:7400,host-b:7400,host-c:7400
"""
VOTERS = ",".join(f"{node}@host-{name}:7400:{name * 21}A" for node, name in enumerate("abc", 1))


def install(hosts: machines.Machines, node: int, host: str) -> None:
    """Formats the first three nodes as voters, and the next two as controllers that join later."""
    unit = typed_manual.read_file("deploy/systemd/kvorum.service")
    hosts.write(host, "systemd/system/kvorum.service", re.sub("run --config .*", f"kafka start {FILE}", unit))
    hosts.write(host, FILE.removeprefix("/etc/"), f"{QUORUM}process.roles=controller\nnode.id={node}\n"
                f"listeners=CONTROLLER://{host}:7400\nlog.dirs=/var/lib/kvorum/data\n")
    hosts.on(host, "install -d -o kvorum -g kvorum /var/lib/kvorum")
    if node <= 5:
        hosts.on(host, f"{FORMAT} -r 4.4 " + (f"-I {VOTERS}" if node <= 3 else "--no-initial-controllers"))


def adapt(block: typed_manual.Block) -> typed_manual.Block:
    moved_aside = "/var/lib/kvorum/data.$(date +%s)"
    return typed_manual.Block([command.replace(moved_aside, f"{moved_aside}; {FORMAT} --no-initial-controllers")
                               .replace("/etc/kvorum/kvorumd.toml", FILE) for command in block.commands], block.prints)
