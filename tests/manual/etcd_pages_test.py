#!/usr/bin/env python3
"""Runs the pages on etcd in the order in which they are read, and moves keys from etcd into a tenant and back.

Usage: etcd_pages_test.py BIN_DIR
"""
import json
import os
import re
import sys
from pathlib import Path

from harness import FREE_PORTS, TOP, Sandbox, run, try_run, wait_for
from navigation import pages_of_use
from pages import blocks_of, read_page
from terminal import Terminal

BIN = Path(sys.argv[1]).resolve()
TOOLS = BIN / "etcd-tools"
PATH = f"{BIN}:{TOOLS}:{os.environ['PATH']}"
RUNBOOKS = (TOP / "docs/etcd/migration.md").read_text(encoding="utf-8")


def free_port(box: Sandbox) -> str:
    return box.free_address().rpartition(":")[2]


def start_dev_cluster(box: Sandbox, own_port: str) -> tuple[Terminal, str]:
    """Starts the first page's controller on free ports. Returns a terminal, and the address for etcd's clients."""
    [command] = re.findall(r"```bash\n(kvorumd dev.*)\n```", read_page("docs/etcd/try.md"))
    command = command.replace("2401-2410", f"{own_port}-{own_port}")
    address = box.free_address()
    dev = box.spawn(*command.split(), *FREE_PORTS, f"--etcd-listener={address}", env={**os.environ, "PATH": PATH})
    endpoints = dev.expect(r"^kvorumd ready.*clients=(\S+)")
    dev.expect("etcdctl --endpoints")
    return Terminal(box, box.folder, PATH=PATH, KVORUM_ENDPOINTS=endpoints), address


def follow_first_pages() -> None:
    """Pastes the pages before the move into one terminal. production_test.py runs the page that needs real hosts."""
    pages = pages_of_use("etcd")
    pages = [page for page in pages[:pages.index("docs/etcd/migration.md")] if page != "docs/etcd/production.md"]
    assert len(pages) >= 3, pages
    with Sandbox() as box:
        own_port = free_port(box)
        terminal, address = start_dev_cluster(box, own_port)
        terminal.paste(f"export ETCDCTL_ENDPOINTS={address}")  # stands for etcdctl's default
        for page in pages:
            text = address.join(part.replace("2401", own_port) for part in read_page(page).split("127.0.0.1:2379"))
            for block in blocks_of(text):
                terminal.paste(*block)
        # A variable that these pages left behind would redirect the commands of the next page.
        assert re.findall(r"ETCDCTL_\S+", terminal.paste("env")) == [f"ETCDCTL_ENDPOINTS={address}"]


def etcdctl(address: str, *words: str) -> str:
    return run(TOOLS / "etcdctl", "--endpoints", address, *words)


def read_keys(address: str, *flags: str) -> list[dict[str, object]]:
    return json.loads(etcdctl(address, *flags, "get", "--prefix", "", "-w", "json"))["kvs"]


def start_etcd(box: Sandbox, data_dir: str, peer: str) -> str:
    address = box.free_address()
    etcd = box.spawn(TOOLS / "etcd", "--name=one", f"--data-dir={box.folder / data_dir}",
                     f"--initial-cluster=one={peer}", f"--listen-peer-urls={peer}",
                     f"--initial-advertise-peer-urls={peer}",
                     f"--listen-client-urls=http://{address}", f"--advertise-client-urls=http://{address}")
    status = TOOLS / "etcdctl", "--endpoints", address, "auth", "status", "--user=root:other"
    wait_for(lambda: try_run(*status).returncode == 0, etcd)
    return address


def move_to_other_cluster(box: Sandbox, terminal: Terminal, block: tuple[str, str],
                          keys: list[dict[str, object]]) -> None:
    own_port = free_port(box)
    other, _ = start_dev_cluster(box, own_port)
    other.paste(f"kvorumctl tenant create app --port {own_port}")
    for name, shell in ("old", terminal), ("new", other):
        shell.paste(f"export XDG_CONFIG_HOME={box.folder}; kvorumctl context set {name}"
                    " --endpoints $KVORUM_ENDPOINTS")
    terminal.paste(*block)
    terminal.paste(re.findall("`(kvorumctl --context new tenant thaw.*?)`", RUNBOOKS)[0], "thawed tenant app")
    assert read_keys(f"127.0.0.1:{own_port}", "--user=app:secret") == keys


def follow_runbooks() -> None:
    """The Go test TestProgramRunbooksOfMoves runs the first two blocks, and the pages of single programs."""
    _, _, save, restore, set_password, to_other_cluster, move_in = blocks_of(RUNBOOKS)
    with Sandbox() as box:
        terminal, kvorum = start_dev_cluster(box, free_port(box))
        terminal.paste("kvorumctl tenant delete dev")
        source = start_etcd(box, "source", f"http://{box.free_address()}")
        peer = f"http://{box.free_address()}"
        terminal.paste(f"echo secret >app.password; echo other >root.password; ETCD={source}"
                       f" TENANT=app NAME=one PEER={peer} MEMBERS=one={peer} DATA_DIR=restored")
        etcdctl(source, "put", "color", "red")
        etcdctl(source, "put", "color", "green")
        etcdctl(source, "put", "owner", "me", "--lease", etcdctl(source, "lease", "grant", "3600").split()[1])
        terminal.paste(*move_in)
        assert read_keys(kvorum, "--user=app:secret") == read_keys(source)

        etcdctl(kvorum, "--user=app:secret", "put", "color", "blue")
        moved = read_keys(kvorum, "--user=app:secret")
        terminal.paste(*save)
        assert try_run(TOOLS / "etcdctl", "--endpoints", kvorum, "--user=app:secret", "put", "a", "b").returncode != 0
        move_to_other_cluster(box, terminal, to_other_cluster, moved)
        terminal.paste(*restore)
        restored = start_etcd(box, "restored", peer)
        assert "user name is empty" in try_run(TOOLS / "etcdctl", "--endpoints", restored, "get", "color").stderr
        terminal.paste(f"ETCD={restored}")
        terminal.paste(*set_password)
        assert read_keys(restored, "--user=app:secret") == moved
        terminal.paste(re.findall("`(kvorumctl tenant delete.*?)`", RUNBOOKS)[0])


if __name__ == "__main__":
    if not (TOOLS / "etcdutl").exists():
        print("skipped: tests/etcd/build.sh has not built etcd")
        sys.exit(77)
    follow_first_pages()
    follow_runbooks()
