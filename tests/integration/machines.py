"""Emulates machines on one host. Each has its own host name, /etc, /run, disk and services.

The machines are mount namespaces that share a network. machine_tools.sh emulates ssh, sudo and systemctl for them.
"""

import pathlib
import shutil
import subprocess

from typed_manual import SANITIZERS

HERE = pathlib.Path(__file__).resolve().parent
ROOT = pathlib.Path("/mnt")  # in the mount namespace of the test only, so nothing is left behind
HOME = ROOT / "home"
TOOLS = ("ssh", "sudo", "systemctl", "journalctl", "apt-get")
PATH = f"{ROOT}/tools:{ROOT}/bin:/usr/sbin:/usr/bin:/sbin:/bin"
DISK_MEGABYTES = 160
USER = "kvorum"
USER_ID = 7400

# The disk's mount point is an empty tmpfs, so unmounting the disk never exposes the host's own files.
BEGIN = """
mount --bind $1/etc /etc && hostname $2 && mount -t tmpfs run /run && mount -t tmpfs root /var/lib && mount /var/lib &&
echo ready && exec sleep infinity
"""


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def append(file: pathlib.Path, line: str) -> None:
    with file.open("a", encoding="utf-8") as end:
        end.write(f"{line}\n")


class Machines:
    """REQUIRES: the caller runs in its own namespaces (see typed_manual.py). The machines stop when those end."""

    def __init__(self, programs: str, names: list[str]) -> None:
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "machines", ROOT)
        for folder in ("bin", "home", "tools"):
            (ROOT / folder).mkdir()
        run("mount", "--bind", pathlib.Path(programs).resolve(), ROOT / "bin")
        shutil.copy(HERE / "machine_tools.sh", ROOT / "tools")
        for tool in TOOLS:
            (ROOT / "tools" / tool).symlink_to("machine_tools.sh")
        etc = ROOT / "etc"
        run("cp", "-a", "/etc", etc)
        append(etc / "passwd", f"{USER}:x:{USER_ID}:{USER_ID}::/:/bin/false")
        append(etc / "group", f"{USER}:x:{USER_ID}:")
        for number, name in enumerate(names, 1):
            append(etc / "hosts", f"127.0.1.{number} {name}")
        for name in names:
            self.begin(name)
        run("mount", "--bind", etc, "/etc")

    def begin(self, name: str) -> None:
        own = ROOT / name
        (own / "disk").mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", f"mode=0755,size={DISK_MEGABYTES}m", "disk", own / "disk")
        run("cp", "-a", ROOT / "etc", own / "etc")
        (own / "etc/fstab").write_text(f"{own}/disk /var/lib none bind 0 0\n", encoding="utf-8")
        holder = subprocess.Popen(["unshare", "--mount", "--uts", "bash", "-c", BEGIN, "begin", own, name],
                                  stdout=subprocess.PIPE, text=True)
        assert holder.stdout is not None and holder.stdout.readline() == "ready\n", name
        (own / "pid").write_text(str(holder.pid), encoding="utf-8")

    def write(self, name: str, path: str, text: str) -> None:
        """Writes a file below the machine's /etc."""
        file = ROOT / name / "etc" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")

    def on(self, name: str, command: str) -> str:
        """Runs a command as root on the machine, and returns its output."""
        return subprocess.run([ROOT / "tools/ssh", "-n", name, command], check=True, text=True,
                              stdout=subprocess.PIPE, env=SANITIZERS | {"PATH": PATH}).stdout
