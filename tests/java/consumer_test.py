#!/usr/bin/env python3
"""Uses the Java client from a project outside the checkout, which has another version of Netty.

Usage: consumer_test.py BIN_DIR OUTPUT_DIR     OUTPUT_DIR: of client/java/build.sh
"""
import re
import shutil
import sys
import unittest
from pathlib import Path

from harness import TOP, Quorum, run

BIN, OUTPUT = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
MAVEN = ["mvn", "--batch-mode", "--quiet", f"-Dmaven.repo.local={OUTPUT / 'm2'}"]
JAVA = ["java", "-XX:TieredStopAtLevel=1"]
POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId><artifactId>application</artifactId><version>1</version>
  <properties><maven.compiler.release>17</maven.compiler.release></properties>
  <!-- As Spring Boot 3 does. The current gRPC needs Netty 4.2. -->
  <dependencyManagement><dependencies><dependency>
    <groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>4.1.128.Final</version>
    <type>pom</type><scope>import</scope>
  </dependency></dependencies></dependencyManagement>
  <dependencies>{dependency}</dependencies>
  <build><plugins>
    <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
    <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
    <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
  </plugins></build>
</project>
"""


class ConsumerTest(unittest.TestCase):
    def test_a_project_with_one_dependency_works_over_tls(self) -> None:
        quorum = self.enterContext(Quorum(BIN, size=1, secure=True))
        project = quorum.folder / "application"
        sources = project / "src/main/java"
        sources.mkdir(parents=True)
        shutil.copy(TOP / "tests/released/6d3d5cd/Consumer.java", sources)
        page = (TOP / "docs/development/java.md").read_text(encoding="utf-8")
        dependency, = re.findall("```xml\n(.*?)```", page, re.DOTALL)
        (project / "pom.xml").write_text(POM.format(dependency=dependency), encoding="utf-8")
        run(*MAVEN, "compile", "dependency:build-classpath", "-Dmdep.outputFile=classpath", cwd=project)
        jars = (project / "classpath").read_text(encoding="utf-8")
        printed = run(*JAVA, "-cp", f"{jars}:{project}/target/classes", "Consumer", quorum.endpoints,
                      quorum.certificates / "admin")
        self.assertIn("all works", printed)


if __name__ == "__main__":
    unittest.main()
