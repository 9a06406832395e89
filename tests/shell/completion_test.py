#!/usr/bin/env python3
"""Presses Tab in real shells, and checks the arguments that the command would receive."""
import os
import pty
import re
import select
import shutil
import subprocess
import unittest
from pathlib import Path

from harness import wait_for
from shell_case import ShellCase

ODD_KEY = "odd $(touch ran) 'k\" *ü"
LAST_WORDS = {
    "topi\t": "topic",
    "-o json topic cr\t": "create",
    "topic create x --repl\t": "--replication-factor",
    "topic create x --endp\t": "--endpoints",
    "topic list -o y\t": "yaml",
    "topic list --output=y\t": "--output=yaml",
    "status --wait he\t": "healthy",
    "status --wait --timeo\t": "--timeout",
    "acl create --resource-type tr\t": "transactional-id",
    "topic get o\t": "orders",
    "topic get 'o\t": "orders",
    "config get --topic o\t": "orders",
    "history topic o\t": "orders",
    "broker drain \t": "17",
    "--context st\t": "staging",
    "entry get host:\t": "host:9092",
    "entry get od\t": ODD_KEY,
    "entry get first host:\t": "host:9092",
    "entry list --start host:\t": "host:9092",
    "entry limit --namespace ot\t": "other",
    "entry limit --store --max-bytes d\t": "default",
    "entry get --namespace other \t": "elsewhere",
    "entry import du\t": "dump.json",
    "commit --file=du\t": "--file=dump.json",
    "topic get du\t": "du",
    "--context nowhere topic get o\t": "o",
}


class CompletionTest(ShellCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        ctl = cls.quorum.ctl
        cls.quorum.spawn("demo_broker", "--id", "17")
        wait_for(lambda: any(not broker["fenced"] for broker in ctl("broker", "list")["brokers"]))
        ctl("topic", "create", "orders")
        ctl("context", "set", "staging")
        for words in (["host:9092"], [ODD_KEY], ["elsewhere", "--namespace", "other"]):
            ctl("entry", "put", *words)
        Path("dump.json").touch()

    def last_word(self, terminal, keys):
        """Uses Ctrl-A to prefix the line with printf. Waits for the next prompt, because line editing needs it."""
        os.write(terminal, f"{keys}\x01printf '<%s>' \r".encode())
        seen = b""
        while not (found := re.search(rb"<kvorumctl>[^\n]*<([^<>]*)>.*ready:", seen, re.DOTALL)):
            self.assertTrue(select.select([terminal], [], [], 40)[0], seen)
            seen += os.read(terminal, 65536)
        return found[1].decode()

    def check(self, *shell):
        if not shutil.which(shell[0]):
            self.skipTest(f"no {shell[0]}")
        terminal, device = pty.openpty()
        self.addCleanup(os.close, terminal)
        process = self.enterContext(subprocess.Popen(["setsid", "--ctty", *shell], stdin=device, stdout=device,
                                                     stderr=device, env=os.environ | {"TERM": "xterm"}))
        self.addCleanup(process.kill)
        os.close(device)
        self.last_word(terminal, "kvorumctl begun")
        for keys, word in LAST_WORDS.items():
            with self.subTest(keys):
                self.assertEqual(self.last_word(terminal, f"kvorumctl {keys}"), word)
        self.assertFalse(Path("ran").exists())

    def test_bash(self):
        Path(".bashrc").write_text("PS1=ready:; source <(kvorumctl completion bash)")
        self.check("bash")

    def test_zsh(self):
        Path(".zshrc").write_text("PS1=ready:; bindkey -e; autoload compinit; compinit -uD\n"
                                  "source <(kvorumctl completion zsh)")
        self.check("zsh", "-d")

    def test_zsh_from_a_folder_of_functions(self):
        self.sh("mkdir functions; kvorumctl completion zsh > functions/_kvorumctl")
        Path(".zshrc").write_text("PS1=ready:; bindkey -e; fpath+=(~/functions); autoload compinit; compinit -uD")
        self.check("zsh", "-d")

    def test_fish(self):
        Path(".local/share/fish/generated_completions").mkdir(parents=True)  # or it reads all manual pages
        self.check("fish", "-C", "function fish_prompt; echo ready:; end; kvorumctl completion fish | source")


if __name__ == "__main__":
    unittest.main()
