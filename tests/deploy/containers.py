"""Builds the images of the container tests with Podman, and lets it serve Docker's API."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from harness import USER_ENVIRONMENT, enter_network, wait_for

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))
from typed_manual import Shell  # noqa: E402

SKIPPED = 77


def require(*programs: str) -> None:
    """Skips the test unless it runs as root and all programs are on the PATH."""
    missing = [program for program in ("podman", *programs) if not shutil.which(program)]
    if missing or os.geteuid() != 0:
        print(f"skipped: this test needs {', '.join(missing) or 'root'}")
        sys.exit(SKIPPED)


def require_compose() -> None:
    """Also skips the test if docker lacks its compose plugin."""
    require("docker")
    if subprocess.call(["docker", "compose", "version"]) != 0:
        print("skipped: this test needs docker compose")
        sys.exit(SKIPPED)


def build_kvorum(programs: Path, tag: str, *flags: str) -> None:
    subprocess.run([ROOT / "deploy/image.sh", programs, tag, "--quiet", *flags], check=True)


def build_example_broker() -> None:
    """Builds the image that deploy/compose.yaml names, under the name where Docker looks for it."""
    flags = USER_ENVIRONMENT.get("KVORUM_BUILD_FLAGS", "").split()
    subprocess.run(["podman", "build", *flags, "--quiet", "--tag", "docker.io/library/kvorum-example-broker:latest",
                    "--file", ROOT / "deploy/example-go-broker/Dockerfile", ROOT], check=True)


def kafka_image() -> str:
    """Returns the image in KAFKA_IMAGE, which must be present, or else builds a substitute from Kafka's jars."""
    if image := os.environ.get("KAFKA_IMAGE"):
        return image
    tag = "localhost/kvorum-test-kafka:latest"
    home = Path(subprocess.check_output([ROOT / "deploy/kafka/fetch.sh"], text=True).strip()).parent
    with tempfile.TemporaryDirectory(prefix="kvorum-kafka-image-") as context:
        shutil.copytree(ROOT / "tests/deploy/kafka_image", context, dirs_exist_ok=True)
        shutil.copytree(home, Path(context, "kafka"))
        flags = USER_ENVIRONMENT.get("KVORUM_BUILD_FLAGS", "").split()
        subprocess.run(["podman", "build", *flags, "--quiet", "--tag", tag, context], check=True)
    return tag


def repeat(action: Callable[[], None], stack: contextlib.ExitStack) -> None:
    """Runs `action` every second on a thread, until `stack` is closed. An exception interrupts the test."""
    stopping = threading.Event()

    def run() -> None:
        try:
            while not stopping.wait(1):
                action()
        except Exception:
            os.kill(os.getpid(), signal.SIGINT)
            raise

    thread = threading.Thread(target=run)
    thread.start()
    stack.callback(thread.join)
    stack.callback(stopping.set)


def check_health(project: str) -> None:
    """Runs the health checks that Podman would leave to systemd."""
    listed = ["podman", "ps", "--quiet", f"--filter=name={project}-controller", "--filter=health=starting"]
    for container in subprocess.check_output(listed, text=True).split():
        subprocess.run(["podman", "healthcheck", "run", container], capture_output=True, check=False)


def end_group(leader: int) -> None:
    """Ends a shell of this test, with the commands that it still runs."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)


def serve_docker_api(work: Path, stack: contextlib.ExitStack) -> str:
    """Lets Podman serve Docker's API until `stack` is closed, and returns the address for DOCKER_HOST."""
    socket = work / "engine.sock"
    engine = subprocess.Popen(["podman", "--log-level=fatal", "system", "service", "--time=0", f"unix://{socket}"])
    stack.callback(engine.wait)
    stack.callback(engine.terminate)
    wait_for(socket.exists, "Podman listens")
    return f"unix://{socket}"


@contextlib.contextmanager
def compose_shell[S: Shell](shell_class: type[S], project: str, *program_folders: str | Path) -> Iterator[S]:
    """Yields a shell in which `docker compose` runs `project` on Podman, and removes the project afterwards."""
    enter_network()
    with contextlib.ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-compose-")))
        (work / "deploy").symlink_to(ROOT / "deploy")
        address = serve_docker_api(work, stack)
        plugins = os.environ.get("DOCKER_CONFIG", Path.home() / ".docker")
        shell = shell_class(str(work), ":".join([*map(str, program_folders), os.environ["PATH"]]))
        shell.type_command(f"export DOCKER_HOST={address} DOCKER_CONFIG='{plugins}'"
                           f" COMPOSE_PROJECT_NAME={project} COMPOSE_PROGRESS=quiet")
        compose = ["docker", "--host", address, "compose", "-p", project]
        stack.callback(subprocess.call, [*compose, "--progress", "quiet", "down", "--volumes", "--timeout", "0"])
        repeat(lambda: check_health(project), stack)
        stack.callback(end_group, shell.bash.pid)
        try:
            yield shell
        except BaseException:
            subprocess.call([*compose, "logs", "--tail", "12"])
            raise
