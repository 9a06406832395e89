#!/usr/bin/env python3
"""Checks how the image is built, without building it, because that compiles Kvorum."""

import re
import unittest
from pathlib import Path

import yaml

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
# Flags of RUN, the newer flags of COPY and ADD, here-documents, and the choice of a frontend.
BUILDKIT_ONLY = re.compile(r"^(?:RUN +--|(?:COPY|ADD) .*--(?!from=|chown=)|(?:RUN|COPY) .*<<|# *syntax=).*",
                           re.MULTILINE)


class ImageBuildTest(unittest.TestCase):
    def test_the_dockerfile_needs_no_buildkit(self):
        self.assertEqual(BUILDKIT_ONLY.findall((DEPLOY / "Dockerfile").read_text(encoding="utf-8")), [])

    def test_one_service_builds_each_image_and_none_pulls_it(self):
        services = [service for path in DEPLOY.glob("compose*.yaml")
                    for service in yaml.safe_load(path.read_text(encoding="utf-8"))["services"].values()
                    if "kvorum" in service.get("image", "")]
        self.assertCountEqual([service["image"] for service in services if "build" in service],
                              {service["image"] for service in services})
        self.assertEqual({service.get("pull_policy") for service in services}, {"never"})


if __name__ == "__main__":
    unittest.main()
