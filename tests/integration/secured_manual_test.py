#!/usr/bin/env python3
"""Runs the tutorial and the OpenSSL commands of docs/operations/security.md and checks their results.

Usage: secured_manual_test.py BIN_DIR. Exits with 77 if it cannot create a network namespace.
"""

import os
import sys
import tempfile

import typed_manual

RETRY_S = 60  # commands are repeated while a controller starts or a broker registers


def check(condition: bool, message: str) -> None:
    if not condition:
        sys.exit(f"docs/operations/security.md is wrong: {message}")


def run_tutorial(shell: typed_manual.Shell, blocks: list[typed_manual.Block]) -> None:
    seen = {command: shell.type_command(command, RETRY_S) for block in blocks for command in block.commands}
    check(seen["kvorumctl status"].count("tls, acls") == 3, "not all controllers are secured")
    check("User:reader" in seen["kvorumctl whoami"], "the caller is not the reader")
    check("orders" in seen["kvorumctl topic list"], "the reader does not see its topic")
    check("salaries" not in seen["kvorumctl topic list"], "the reader sees another topic")
    check("7d" in seen["kvorumctl entry get config/retention --namespace app"], "the reader cannot read its entry")


def run_openssl(shell: typed_manual.Shell, blocks: list[typed_manual.Block]) -> None:
    """Issues the certificates, then bootstraps a cluster with them."""
    for block in blocks:
        shell.type_block(block)
    shell.type_command("export KVORUM_ENDPOINTS=localhost:7400 KVORUM_TLS_DIRECTORY=$PWD/admin")
    shell.type_command("kvorumd run --node-id 1 --data-dir data --tls-directory controller-1 --authorization on"
                       " --super-users User:admin --client-advertised localhost:7400"
                       " --controller-advertised localhost:7401 >controller.log 2>&1 &")
    shell.type_command("kvorumctl cluster init --if-needed", RETRY_S)
    shell.type_command("kvorumctl tls check")
    check("User:admin" in shell.type_command("kvorumctl whoami"), "the certificate does not name admin")


def run_revocation(shell: typed_manual.Shell, blocks: list[typed_manual.Block]) -> None:
    """Revokes admin on the cluster of run_openssl."""
    for block in blocks:
        shell.type_block(block)
    shell.type_command("grep 'enforcing the revocation list' controller.log", RETRY_S)
    shell.type_command("kvorumctl tls check 2>&1 | grep 'it may be revoked'", RETRY_S)


def main() -> None:
    typed_manual.enter_namespaces()
    runbooks = typed_manual.read_runbooks("security")
    with tempfile.TemporaryDirectory(prefix="kvorum-manual-") as home:
        shell = typed_manual.Shell(home, f"{os.path.abspath(sys.argv[1])}:/usr/bin:/bin")
        try:
            run_tutorial(shell, runbooks.pop("Try it on one machine"))
            run_openssl(shell, typed_manual.read_runbooks("production")["Issue certificates"])
            run_revocation(shell, runbooks.pop("Revoke a certificate"))
        finally:
            shell.run("kill $(jobs -p) 2>/dev/null; wait")
    check(not runbooks, f"no test runs the sh blocks of {list(runbooks)}")


if __name__ == "__main__":
    main()
