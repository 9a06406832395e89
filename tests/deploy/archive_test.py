#!/usr/bin/env python3
"""Runs a three-node cluster from the release archive in a bare Debian 13 root, in plaintext and with TLS.

A controller and kvorumctl also load each kind of Kafka's key stores, because the archive has no OpenSSL modules.
The programs run as an unprivileged user from a path with a space. They run under strace, which shows that they use no
path that another user could create, such as that of the build environment.

Usage: archive_test.py BIN_DIR    with programs that were built with deploy/environment.yml
The root is created with debootstrap, from DEBIAN_MIRROR if it is set. KVORUM_DEBIAN_ROOT names an existing root
instead, which the test does not change.
"""

import ctypes
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import TOP, USER_ENVIRONMENT, Controllers, run, wait_for

sys.path.insert(0, str(TOP / "tests/kafka"))
from admission.pki import PASSWORD, Pki  # noqa: E402
from controllers import CLUSTER_ID  # noqa: E402
from installation import KafkaSandbox  # noqa: E402

NODES = (1, 2, 3)
CLONE_NEWNS = 0x20000
NOBODY = 65534
OLDEST_GLIBC = (2, 34)
# The test's directory is mounted here in the root.
INSIDE = Path("/mnt")
UNPACKED = "with a space"
# The archive, the files named on command lines, and directories in which only root can create files.
ALLOWED = re.compile(rf"{INSIDE}(/({UNPACKED}|plain|tls|stores)(/.*)?)?"
                     r"|(\.|data-\d|certificates|prod\.backup.*)(/.*)?|/"
                     r"|/(etc|usr|lib|lib64|proc|sys|var/run/nscd)(/.*)?|/dev/(null|u?random)|")


def check_glibc(tree):
    symbols = subprocess.check_output(["objdump", "-T", *tree.glob("lib/kvorum/*"), *tree.glob("bin/kvorum*"),
                                       tree / "bin/demo_broker"], text=True)
    needed = max((int(major), int(minor)) for major, minor in re.findall(r"GLIBC_(\d+)\.(\d+)", symbols))
    assert needed <= OLDEST_GLIBC, f"the archive needs glibc {needed}"


def unpack(programs, shared):
    archive = subprocess.check_output([TOP / "deploy/archive.sh", shared, programs], text=True).strip()
    subprocess.run(["tar", "-xzf", archive, "-C", shared], check=True)
    name = Path(archive).name.removesuffix(".tar.gz")
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    assert re.fullmatch(rf"kvorum-[\d.]+-linux-{architecture}", name), name
    tree = (shared / name).rename(shared / UNPACKED)
    for path in ("bin/backup.sh", "bin/restore-drill.sh", "kvorumd.toml", "LICENSE",
                 "helm/kvorum/alerts.yaml",
                 "example-brokers", "prometheus", "grafana", "systemd/kvorum.service", "licenses/libgrpc/LICENSE"):
        assert (tree / path).exists(), f"the archive lacks {path}"
    grpc = re.search(r"^libgrpc 1\.(\d+)", (tree / "licenses/README").read_text(), re.MULTILINE)
    assert int(grpc[1]) >= 83, grpc[0]
    check_glibc(tree)


def in_root(root, directory):
    """Returns the words that run a command in the root as an unprivileged user, without the caller's variables."""
    return ["env", "-i", "PATH=/usr/bin", "unshare", f"--root={root}", f"--wd={INSIDE / directory}",
            f"--setuid={NOBODY}", f"--setgid={NOBODY}"]


def make_cluster(root, shared, name):
    """Returns controllers whose programs are wrappers that trace the archive's programs in the root."""
    work, wrappers = shared / name, shared / f"{name}-wrappers"
    for directory in (work, wrappers):
        directory.mkdir()
    os.chown(work, NOBODY, NOBODY)
    for program in ("kvorumd", "kvorumctl", "demo_broker"):
        command = shlex.join([*in_root(root, name), str(INSIDE / UNPACKED / "bin" / program)])
        # With -D the program keeps the wrapper's process id, so it receives the test's signals.
        (wrappers / program).write_text(f"#!/bin/sh\nexec strace -D -f --seccomp-bpf -qq -e trace=%file "
                                        f'-o {shlex.quote(str(shared))}/trace.$$ {command} "$@"\n')
        (wrappers / program).chmod(0o755)
    return Controllers(KafkaSandbox(work), wrappers)


def exercise(root, shared, tls):
    cluster = make_cluster(root, shared, "tls" if tls else "plain")
    endpoints = f"--endpoints={cluster.endpoints}".replace("127.0.0.1", "localhost")
    kafka = {node: cluster.box.free_address() for node in NODES}

    def identity(name):
        return [f"--tls-directory=certificates/{name}"] if tls else []

    def ctl(command):
        return cluster.shell(f"kvorumctl {endpoints} {' '.join(identity('admin'))} --timeout=60s {command}")

    def start(node):
        security = ["--authorization=on", "--super-users=User:admin"] if tls else []
        # The Kafka listener allocates aligned memory, which the bundled jemalloc must be able to free.
        cluster.launch(node, *identity(f"controller-{node}"), *security, f"--kafka-listener={kafka[node]}")

    with cluster.box:
        if tls:
            cluster.shell("kvorumctl tls dev-certificates certificates --brokers 1 --hosts localhost,127.0.0.1")
        for node in NODES:
            cluster.format(node)
            start(node)
        cluster.wait_until_ready()
        assert ("User:admin" in ctl("whoami")) == tls
        cluster.box.spawn(cluster.bin_dir / "demo_broker", "--id=1", endpoints, *identity("broker-1"))
        wait_for(lambda: "active" in ctl("broker list"), "the broker is active")
        ctl("topic create orders --partitions 3 --replication-factor 1")
        for node in NODES:
            cluster.nodes[node].stop()
            ctl(f"entry put without-{node} value-{node}")
            start(node)
            cluster.wait_until_ready()
            ctl("status --until-tolerates 1")
        assert all(f"value-{node}" in ctl(f"entry get without-{node} --raw") for node in NODES)
        ctl("snapshot make")
        ctl("backup save prod.backup")


def make_key_stores(folder):
    """Returns the type and file name of stores that hold the same key."""
    pki = Pki(folder)
    # Java encrypted PKCS 12 with RC2 and Triple DES until 2021.
    run("openssl", "pkcs12", "-export", "-legacy", "-in", "kafka.pem", "-passout", f"pass:{PASSWORD}",
        "-out", "old.p12", cwd=folder)
    run("openssl", "pkcs8", "-topk8", "-v1", "PBE-SHA1-3DES", "-in", "kafka.key", "-passout", f"pass:{PASSWORD}",
        "-out", "encrypted.pem", cwd=folder)
    with open(folder / "encrypted.pem", "a") as store:
        store.write((folder / "kafka.crt").read_text())
    current = [(kind, pki.key_store(kind, "kafka")["ssl.keystore.location"].name) for kind in ("JKS", "PKCS12")]
    run("chown", "-R", str(NOBODY), folder)
    return [*current, ("PKCS12", "old.p12"), ("PEM", "encrypted.pem")]


def exercise_key_stores(root, shared):
    cluster, inside = make_cluster(root, shared, "stores"), INSIDE / "stores"
    with cluster.box as box:
        for kind, store in make_key_stores(box.folder):
            address = box.free_address()
            tls = {"ssl.keystore.type": kind, "ssl.keystore.location": inside / store,
                   "ssl.key.password" if kind == "PEM" else "ssl.keystore.password": PASSWORD,
                   "ssl.truststore.type": "PEM", "ssl.truststore.location": inside / "ca.crt"}
            files = {"client": {"security.protocol": "SSL"}, "controller": {
                "process.roles": "controller", "node.id": 1, "log.dirs": inside / f"{store}.data",
                "listeners": f"SSL://{address}", "controller.listener.names": "SSL",
                "controller.quorum.voters": f"1@{address}", "ssl.client.auth": "required"}}
            for name, properties in files.items():
                box.write_properties(name, tls | properties)
            cluster.shell(f"kvorumd kafka format -c {inside}/controller.properties -t {CLUSTER_ID}")
            controller = box.spawn(cluster.bin_dir / "kvorumd", "kafka", "start", inside / "controller.properties")
            ctl = f"kvorumctl --endpoints={address} --command-config={inside}/client.properties --timeout=60s"
            cluster.shell(f"{ctl} status --until-tolerates 0")
            assert "User:CN=kafka" in cluster.shell(f"{ctl} whoami"), store
            controller.stop()


def check_paths(shared):
    paths = set()
    for trace in shared.glob("trace.*"):
        # Skip the calls of env and unshare, which precede the start of the program.
        calls = trace.read_text().partition(f'execve("{INSIDE / UNPACKED}')[2]
        paths.update(re.findall(r'^\d+ +\w+\((?:AT_FDCWD, )?"([^"]*)"', calls, re.MULTILINE))
    assert any(path.endswith("openssl.cnf") for path in paths), "the traces do not show OpenSSL's start"
    unsafe = sorted(path for path in paths if not ALLOWED.fullmatch(os.path.normpath(path)))
    assert not unsafe, f"the programs use paths that another user could create: {unsafe}"


def test(programs, work):
    shared = work / "shared"
    shared.mkdir()
    unpack(programs, shared)
    root = Path(USER_ENVIRONMENT.get("KVORUM_DEBIAN_ROOT", work / "root"))
    if not root.exists():
        mirror = os.environ.get("DEBIAN_MIRROR", "").split()
        subprocess.check_call(["debootstrap", "--variant=minbase", "trixie", root, *mirror], stdout=subprocess.DEVNULL)
    assert not list(root.glob("usr/lib/*/libgrpc*")), f"{root} is not a bare system"
    mounts = {"proc": ["-t", "proc", "proc"], "tmp": ["-t", "tmpfs", "tmpfs"], "mnt": ["--bind", shared]}
    try:
        for target, source in mounts.items():
            subprocess.run(["mount", *source, root / target], check=True)
        exercise(root, shared, tls=False)
        exercise(root, shared, tls=True)
        exercise_key_stores(root, shared)
        check_paths(shared)
        subprocess.run([*in_root(root, "plain"), INSIDE / UNPACKED / "bin/restore-drill.sh", "prod.backup"], check=True)
    finally:
        subprocess.run(["umount", "--lazy", *(root / target for target in mounts)], check=False)


def main():
    tools = ["strace", "objdump", "keytool"] + ([] if "KVORUM_DEBIAN_ROOT" in USER_ENVIRONMENT else ["debootstrap"])
    missing = [tool for tool in tools if not shutil.which(tool)]
    if missing or ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        print(f"skipped: this test needs {', '.join(missing) or 'root'}")
        sys.exit(77)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="kvorum-archive-") as work:
        test(Path(sys.argv[1]).resolve(), Path(work))


if __name__ == "__main__":
    main()
