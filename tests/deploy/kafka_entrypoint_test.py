#!/usr/bin/env python3
"""Tests the image in place of a KRaft controller's, with real programs and without a container engine.

Usage: kafka_entrypoint_test.py BIN_DIR [unittest arguments]
Each container is a mount namespace with an overlay of this machine's root. That needs root; otherwise it exits with 77.
"""
import json
import os
import sys
import tempfile
import unittest
from pathlib import Path

from harness import TOP, run, try_run, wait_for

sys.path.insert(0, str(TOP / "tests/kafka"))
from installation import NEWEST, KafkaSandbox  # noqa: E402

ENTRYPOINT = "/usr/local/bin/kafka-entrypoint.sh"
DATA = "/var/lib/kafka/data"
GENERATED = "/opt/kafka/config/kvorum.properties"
DEFAULT_CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw"
# Arguments: an empty folder, the checkout, the programs, and then pairs of a volume and its path in the container.
CREATE = """
set -eu
mount -t tmpfs tmpfs "$1" && cd "$1" && mkdir upper work root
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
for path in proc dev; do mount --rbind /$path root/$path; done
for path in tmp/kafka-logs opt/kafka etc/kafka var/lib/kafka bitnami mnt/shared; do rm -rf root/$path; done
install -t root/usr/local/bin "$2"/deploy/container-entrypoint.sh "$2"/deploy/kafka-entrypoint.sh
for program in kvorumd kvorumctl; do
    install /dev/null root/usr/local/bin/$program && mount --bind "$3/$program" root/usr/local/bin/$program
done
chroot root sh <"$2/deploy/kafka-image-layout.sh"
shift 3
while [ $# -gt 0 ]; do mkdir -p "root$2" && mount --bind "$1" "root$2" && shift 2; done
echo created
read -r _
"""


class Container:
    def __init__(self, box, variables, volumes, user=1000):
        self.box, self.variables, self.user = box, variables, user
        folder = Path(tempfile.mkdtemp(dir=box.folder))
        mounts = [word for path, volume in volumes.items() for word in (volume, path)]
        holder = box.spawn("unshare", "--mount", "sh", "-c", CREATE, "sh", folder, TOP, BIN_DIR, *mounts)
        holder.expect("^created")
        self._enter = ["nsenter", "--mount", f"--target={holder.popen.pid}", "chroot"]
        self._root = folder / "root"
        self._outside = f"/proc/{holder.popen.pid}/root{self._root}"

    def path(self, inside):
        return Path(self._outside + inside)

    def _command(self, words):
        return [*self._enter, f"--userspec={self.user}:{self.user}", self._root, "env", "-i",
                "PATH=/usr/local/bin:/usr/bin:/bin", *(f"{name}={value}" for name, value in self.variables.items()),
                *words]

    def execute(self, *words):
        return try_run(*self._command(words))

    def is_healthy(self):
        return self.execute(ENTRYPOINT, "health").returncode == 0

    def launch(self, *words):
        return self.box.spawn(*self._command(words or (ENTRYPOINT, "controller")), name="container")

    def start(self, *words):
        process = self.launch(*words)

        def is_up():
            assert process.is_running(), process
            return self.is_healthy()
        wait_for(is_up, process, interval=0.1)
        return process


class KafkaEntrypointTest(unittest.TestCase):
    def setUp(self):
        # A volume must not be in memory, which the default folder can be.
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="volumes-", dir=BIN_DIR.parent))
        self.box = self.enterContext(KafkaSandbox(Path(folder)))
        self.address = self.box.free_address()
        self.settings = {"process.roles": "controller", "node.id": 1, "listeners": f"CONTROLLER://{self.address}",
                         "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@{self.address}"}

    def variables(self, **more):
        return {"KAFKA_" + key.upper().replace(".", "_"): value for key, value in self.settings.items()} | more

    def volume(self, files=None, owner=1000, mode=0o755):
        volume = Path(tempfile.mkdtemp(dir=self.box.folder))
        for name, text in (files or {}).items():
            (volume / name).parent.mkdir(exist_ok=True)
            (volume / name).write_text(text)
        run("chown", "-R", str(owner), volume)
        volume.chmod(mode)
        return volume

    def formatted(self, node=1, files=None, **options):
        return self.volume({"meta.properties": f"version=1\ncluster.id=old\nnode.id={node}\n", **(files or {})},
                           **options)

    def cluster_id(self):
        """Waits until the controller leads."""
        return json.loads(run(BIN_DIR / "kvorumctl", "--endpoints", self.address, "--timeout", "100s", "-o", "json",
                              "broker", "list"))["header"]["cluster_id"]

    def assert_refused(self, reason, volumes, *words, user=1000, **variables):
        volumes = {DATA: self.volume(), **volumes}
        before = [sorted(volume.rglob("*")) for volume in volumes.values()]
        process = Container(self.box, self.variables(**variables), volumes, user).launch(*words)
        self.assertEqual(process.wait(), 1, process)
        self.assertIn(reason, str(process))
        self.assertEqual([sorted(volume.rglob("*")) for volume in volumes.values()], before)

    def start_kraft(self, node, directory, cluster_id):
        file = self.box.write_properties(f"kraft-{node}", {**self.settings, "node.id": node, "log.dirs": directory})
        run(BIN_DIR / "kvorumd", "kafka", "format", "-c", file, "-t", cluster_id)
        return self.box.start_kafka(f"kraft-{node}", NEWEST, file, ["KAFKA_LOG_LEVEL=INFO"])

    def test_a_new_cluster_survives_its_container(self):
        volumes = {DATA: self.volume(owner=0, mode=0o1777)}
        container = Container(self.box, self.variables(CLUSTER_ID="mine"), volumes, user=54321)
        self.assertFalse(container.is_healthy())
        process = container.start()
        self.assertEqual(self.cluster_id(), "mine")
        self.assertEqual(container.execute("pgrep", "--ns", str(process.popen.pid), "-f", "kafka.Kafka ").returncode, 0)
        run(BIN_DIR / "kvorumctl", "--endpoints", self.address, "entry", "put", "greeting", "hello")
        self.assertEqual(process.stop(), 0)
        self.assertNotIn("not on a volume", "".join(process.lines))
        self.assertFalse(container.is_healthy())
        # The stored cluster id wins over the default one.
        Container(self.box, self.variables(), volumes, user=54321).start("/etc/confluent/docker/run")
        self.assertEqual(self.cluster_id(), "mine")
        self.assertEqual(run(BIN_DIR / "kvorumctl", "--endpoints", self.address, "entry", "get", "greeting", "--raw"),
                         "hello")

    def test_variables_override_the_mounted_file_and_name_secrets(self):
        mounted = "".join(f"{key} : {value}\r\n" for key, value in self.settings.items())
        container = Container(self.box, {
            "KAFKA_NODE_ID": 1, "KAFKA_A_B__C___D": "x=y", "KAFKA_WITH-HYPHEN": 1, "KAFKA_HEAP_OPTS": "-Xmx1G",
            "KAFKA_SSL_KEYSTORE_FILENAME": "node.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
            "KAFKA_SSL_KEY_CREDENTIALS": "missing", "ALLOW_EPHEMERAL_METADATA": "true",
        }, {
            "/mnt/shared/config": self.volume({"server.properties": mounted + "node.id=7\nlog.dirs=/tmp/\\\n  mine"}),
            "/etc/kafka/secrets": self.volume({"node.jks": "", "password": "store-secret\n"}),
        })
        process = container.start("/etc/kafka/docker/run", "KAFKA_ARGUMENT=2")
        self.assertEqual(self.cluster_id(), DEFAULT_CLUSTER_ID)
        self.assertIn("node.id=1\n", container.path("/tmp/mine/meta.properties").read_text())
        generated = container.path(GENERATED).read_text()
        self.assertEqual(sorted(generated.split("mine\n\n")[1].splitlines()),
                         ["a.b_c-d=x=y", "argument=2", "node.id=1", "with-hyphen=1"])
        self.assertEqual(generated.splitlines()[:2],
                         ["ssl.keystore.location=/etc/kafka/secrets/node.jks", "ssl.keystore.password=store-secret"])
        self.assertEqual(container.path(GENERATED).stat().st_mode & 0o777, 0o600)
        process.expect("warning: /tmp/mine is not on a volume")
        process.expect("warning: KAFKA_SSL_KEY_CREDENTIALS is ignored")
        self.assertEqual(process.find("store-secret"), [])

    def test_a_start_command_can_call_kafkas_scripts(self):
        del self.settings["controller.quorum.voters"]
        self.settings["controller.quorum.bootstrap.servers"] = self.address
        config = self.volume({"c.properties": "".join(f"{key}={value}\n" for key, value in self.settings.items())})
        for flags, directory in ("", "."), (f"--override metadata.log.dir={DATA}/sub", "sub"):
            data = self.volume()
            process = Container(self.box, {}, {DATA: data, "/config": config}).start(ENTRYPOINT, "sh", "-c", f"""
                kafka-storage format -g -s -t "$(kafka-storage random-uuid)" -c /config/c.properties {flags} &&
                exec /opt/kafka/bin/kafka-server-start.sh /config/c.properties {flags}""")
            self.assertRegex(self.cluster_id(), r"^\w[\w-]{21}$")
            self.assertIn(self.cluster_id(), (data / directory / "meta.properties").read_text())
            self.assertEqual(process.stop(), 0)

    def test_the_volume_of_kraft_is_found_and_taken_over(self):
        volume = self.volume()
        kraft = self.start_kraft(1, volume, "moved")
        kraft.expect("Kafka Server started")
        run("chown", "-R", "1000", volume)
        checked = Container(self.box, self.variables(), {DATA: volume}).execute(ENTRYPOINT, "check")
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
        kraft.stop()
        run("chown", "-R", "1000", volume)  # again, for the files that KRaft has written since
        identity = (volume / "meta.properties").read_text()
        for path in "/tmp/kafka-logs", DATA:  # Apache's default and Confluent's
            copy = self.volume()
            run("cp", "-a", f"{volume}/.", copy)
            process = Container(self.box, self.variables(), {DATA: self.volume(), path: copy}).start()
            self.assertEqual(self.cluster_id(), "moved")
            self.assertEqual((copy / "meta.properties").read_text(), identity)
            self.assertTrue((copy / "__cluster_metadata-0/moved-to-kvorum.checkpoint").exists())
            process.expect(f"KAFKA_LOG_DIRS={path} ")
            self.assertEqual(process.stop(), 0)
        container = Container(self.box, self.variables(), {DATA: self.volume()})
        run("cp", "-a", volume, container.path("/tmp/kafka-logs"))
        self.assertIn("KRaft's log in /tmp/kafka-logs is not on a volume",
                      container.execute(ENTRYPOINT, "controller").stderr)

    def test_a_rolling_update_without_volumes_stops_at_the_first_container(self):
        addresses = {1: self.address, 2: self.box.free_address(), 3: self.box.free_address()}
        self.settings["controller.quorum.voters"] = ",".join(f"{node}@{at}" for node, at in addresses.items())
        container = Container(self.box, self.variables(ALLOW_EPHEMERAL_METADATA="true"), {DATA: self.volume()})
        others = []
        for node in 2, 3:
            self.settings["listeners"] = f"CONTROLLER://{addresses[node]}"
            others.append(self.start_kraft(node, self.volume(), DEFAULT_CLUSTER_ID))
        for kraft in others:
            kraft.expect("Kafka Server started")
        process = container.launch()
        self.assertNotEqual(process.wait(), 0)
        self.assertIn("KRaft", str(process))
        self.assertTrue(all(kraft.is_running() for kraft in others))

    def test_nothing_is_formatted_beside_existing_data(self):
        self.assert_refused("several directories", {DATA: self.formatted(), "/opt/kafka/data": self.formatted(2)})
        self.assert_refused("/bitnami/kafka/data has the data of node 1", {"/bitnami/kafka/data": self.formatted()},
                            KAFKA_LOG_DIRS=DATA)
        self.assert_refused("cannot look into /bitnami/kafka,", {"/bitnami/kafka": self.volume(owner=1001, mode=0o700)})
        unreadable = self.formatted(owner=0)
        (unreadable / "meta.properties").chmod(0o600)
        self.assert_refused("cannot read /tmp/kafka-logs/meta.properties", {"/tmp/kafka-logs": unreadable})
        self.assert_refused("has cluster.id=old", {DATA: self.formatted()}, CLUSTER_ID="new")
        self.assert_refused("its owner, user 1000", {DATA: self.formatted()}, user=7400)
        self.assert_refused("is not on a volume", {}, ENTRYPOINT, "check")

    def test_nothing_is_formatted_outside_a_volume(self):
        self.settings["log.dirs"] = "/tmp/mine"
        config = self.volume({"c.properties": "".join(f"{key}={value}\n" for key, value in self.settings.items())})
        container = Container(self.box, self.variables(), {"/config": config})
        for words in ["controller"], ["kafka-storage", "format", "-t", "mine", "-c", "/config/c.properties"]:
            process = container.launch(ENTRYPOINT, *words)
            self.assertEqual(process.wait(), 1, process)
            self.assertIn("ALLOW_EPHEMERAL_METADATA=true", str(process))
            self.assertFalse(container.path("/tmp/mine/meta.properties").exists())

    def test_unsupported_set_ups_are_refused_by_name(self):
        self.assert_refused("KAFKA_CFG_NODE_ID", {}, KAFKA_CFG_NODE_ID=1, KAFKA_CFG_PROCESS_ROLES="controller",
                            KAFKA_PROCESS_ROLES="")
        self.assert_refused("has no broker", {}, KAFKA_PROCESS_ROLES="broker,controller")
        self.assert_refused("Confluent Server", {
            DATA: self.formatted(files={"bootstrap.checkpoint": "\0confluent.metadata.version\0"})})
        self.assert_refused("config provider", {}, KAFKA_LOG_DIRS="${env:DIR}")
        self.assert_refused("-daemon", {}, "kafka-server-start", "-daemon", "file")
        self.assert_refused("kafka-storage info", {}, "/opt/kafka/bin/kafka-storage.sh", "info")

    def test_kvorums_own_variables_keep_their_meaning(self):
        listeners = {f"KVORUM_{kind}_LISTENER": self.box.free_address() for kind in ("CLIENT", "CONTROLLER", "HTTP")}
        volume = self.volume(owner=7400, mode=0o700)
        Container(self.box, {"KVORUM_NODE_ID": 1, "KAFKA_PROCESS_ROLES": "broker", **listeners},
                  {"/var/lib/kvorum": volume}, user=7400).start().expect("kvorumd waiting")


if __name__ == "__main__":
    if os.geteuid() != 0 or try_run("unshare", "--mount", "true").returncode != 0:
        print("skipped: this test needs root and mount namespaces")
        sys.exit(77)
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    unittest.main()
