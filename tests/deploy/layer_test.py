#!/usr/bin/env python3
"""Checks the files of the image layer, without building an image. tests/kafka/launcher_test.py runs its launcher."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

INSTALL = Path(__file__).resolve().parents[2] / "deploy/layer/install.sh"


class LayerTest(unittest.TestCase):
    def test_a_probe_finds_java_in_the_path_of_the_running_controller(self) -> None:
        image = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        layer = Path(self.enterContext(tempfile.TemporaryDirectory()))
        home, links, kafka = image / "opt/kvorum", image / "usr/local/bin", image / "opt/kafka/bin"
        kafka.mkdir(parents=True)
        (kafka / "kafka-server-start.sh").touch()
        programs = layer / home.relative_to("/") / "bin"
        programs.mkdir(parents=True)
        shutil.copy("/bin/bash", programs / "kvorumd")  # it runs until its input ends
        subprocess.run([INSTALL, layer, home, links, kafka], check=True)
        shutil.copytree(layer / image.relative_to("/"), image, symlinks=True, dirs_exist_ok=True)

        for path in (links / "kvorumd", home / "bin/kvorumd"):
            with subprocess.Popen([path], stdin=subprocess.PIPE) as process:
                program = Path(f"/proc/{process.pid}/exe").readlink()
            self.assertIn("java", str(program.relative_to(image)))
            self.assertEqual(program.parent.parent, home, "its run path is $ORIGIN/../lib/kvorum")


if __name__ == "__main__":
    unittest.main()
