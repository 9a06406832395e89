#!/usr/bin/env python3
"""Publishes two small images and the chart to a local registry with deploy/publish.sh, and reads them back.

It needs docker-registry, skopeo, helm and docker-compose, but no container engine.
"""
import hashlib
import io
import json
import os
import re
import shutil
import sys
import tarfile
import unittest
from pathlib import Path

import yaml

from harness import TOP, Sandbox, run, try_run

PUBLISH = TOP / "deploy/publish.sh"
VERSION = yaml.safe_load((TOP / "deploy/helm/kvorum/Chart.yaml").read_text(encoding="utf-8"))["version"]


def save_image(folder: Path, name: str) -> None:
    """Writes an image with one empty layer, in the format and with the file name of deploy/release.sh."""
    layer = bytes(1024)
    config = {"architecture": "amd64", "os": "linux", "config": {"Labels": {"name": name}},
              "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}}
    manifest = [{"Config": "config.json", "RepoTags": [f"docker.io/library/{name}:{VERSION}"], "Layers": ["layer.tar"]}]
    with tarfile.open(folder / f"{name}-{VERSION}-image.tar.gz", "w:gz") as archive:
        for path, content in (("layer.tar", layer), ("config.json", json.dumps(config).encode()),
                              ("manifest.json", json.dumps(manifest).encode())):
            member = tarfile.TarInfo(path)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))


class PublishTest(unittest.TestCase):
    def setUp(self) -> None:
        box = self.enterContext(Sandbox())
        self.folder, self.registry = box.folder, box.free_address()
        tls = {"certificate": str(box.folder / "tls.crt"), "key": str(box.folder / "tls.key")}
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=registry",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", tls["key"], "-out", tls["certificate"])
        (box.folder / "registry.yaml").write_text(yaml.safe_dump({
            "version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": self.registry, "tls": tls}}))
        box.spawn("docker-registry", "serve", box.folder / "registry.yaml").expect("listening on")
        self.environment = os.environ | {"SSL_CERT_FILE": tls["certificate"], "HOME": str(box.folder)}
        save_image(self.folder, "kvorum")

    def test_the_chart_names_the_published_image(self) -> None:
        save_image(self.folder, "kvorum-kafka")
        run(PUBLISH, self.folder, f"{self.registry}/Team/Store", env=self.environment)
        name = f"{self.registry}/team/store"
        for path, label in ((name, "kvorum"), (f"{name}/kafka", "kvorum-kafka")):
            image = json.loads(run("skopeo", "inspect", f"docker://{path}:{VERSION}", env=self.environment))
            self.assertEqual(image["Labels"], {"name": label})
        manifests = run("helm", "template", "kvorum", f"oci://{name}/charts/kvorum", "--version", VERSION,
                        env=self.environment)
        self.assertEqual(set(re.findall(r'image: "?([^"\s]+)', manifests)), {f"{name}:{VERSION}"})

    def test_bad_input_pushes_nothing(self) -> None:
        for name, error in ((f"{self.registry}/store", "kvorum-kafka"), ("team/store", "not a name in a registry"),
                            (f"{self.registry}/store:1", "not a name in a registry")):
            result = try_run(PUBLISH, self.folder, name, env=self.environment)
            self.assertEqual(result.returncode, 1)
            self.assertIn(error, result.stderr)
        catalog = run("curl", "--silent", "--noproxy", "*", "--cacert", self.environment["SSL_CERT_FILE"],
                      f"https://{self.registry}/v2/_catalog")
        self.assertEqual(json.loads(catalog), {"repositories": []})

    def test_compose_takes_the_image_that_a_variable_names(self) -> None:
        for files in ("compose.yaml:compose.tls.yaml", "compose.etcd.yaml", "compose.kafka.yaml"):
            for variable, expected in (("", "kvorum:latest"), (f"{self.registry}/store:1", f"{self.registry}/store:1")):
                images = run("docker-compose", "--profile", "*", "config", "--images", cwd=TOP / "deploy",
                             env=os.environ | {"COMPOSE_FILE": files, "CONTROLLER_IMAGE": variable}).split()
                self.assertEqual({image for image in images if not re.search("broker|kafka", image)}, {expected})


if __name__ == "__main__":
    if missing := [tool for tool in ("docker-registry", "skopeo", "helm", "docker-compose") if not shutil.which(tool)]:
        print(f"skipped: this test needs {', '.join(missing)}")
        sys.exit(77)
    unittest.main()
