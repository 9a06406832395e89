#!/usr/bin/env python3
"""Installs the Go client from a git URL with the manual's commands, and serves shards. Usage: module_test.py BIN_DIR"""
import os
import re
import shutil
import sys
from pathlib import Path

from harness import TOP, Quorum, run

with Quorum(Path(sys.argv[1]), size=1) as quorum:
    clone, program = quorum.folder / "clone", quorum.folder / "program"
    shutil.copytree(TOP / "client/go", clone / "client/go")
    shutil.copytree(TOP / "client/go/example", program)
    environment = {**os.environ, "GIT_CONFIG_GLOBAL": quorum.folder / "gitconfig", "KVORUM_URL": clone.as_uri()}
    run("sh", "-ec", "git init -b main; git add .; git -c user.name=test -c user.email=test@localhost commit -m test",
        cwd=clone, env=environment)
    manual = (TOP / "docs/development/go.md").read_text(encoding="utf-8")
    install = re.search(r"```sh\n(git config .*?)```", manual, re.DOTALL)[1]
    run("sh", "-ec", f"go mod init example.test/counter\n{install}go build -race", cwd=program, env=environment)

    counter, socket = [program / "counter", "-endpoints", quorum.endpoints], quorum.folder / "witness.sock"
    quorum.spawn(Path(sys.argv[1], "kvorumctl"), "--endpoints", quorum.endpoints, "node", "witness",
                 socket).expect("listening")
    node = quorum.spawn(*counter, "-address", quorum.free_address(), "-capacity=2", "-witness", socket)
    quorum.ctl("topic", "create", "shards", "--exclusive", "--partitions=4", "--config=levelling.by.load=true",
               "--config=standby=true")
    assert [run(*counter, "-add=key") for _ in range(2)] == ["1\n", "2\n"], node
    assert not node.find("witness"), node
    node.popen.terminate()
    assert node.wait() == 0, node
    assert not quorum.ctl("broker", "list")["brokers"]
