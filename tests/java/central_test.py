#!/usr/bin/env python3
"""Builds the Java client from Maven Central alone, and uses it from a project outside the checkout.

Usage: central_test.py BIN_DIR WORK_DIR     WORK_DIR keeps the Maven repository between runs
Exits with 77 (skipped) if Maven Central is unreachable.
"""
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from harness import TOP, Quorum, run

BIN, WORK = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
MAVEN = ["mvn", "--batch-mode", "--quiet", f"-Dmaven.repo.local={WORK / 'repository'}"]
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
    <plugin><artifactId>maven-resources-plugin</artifactId><version>3.3.0</version></plugin>
    <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.10.1</version></plugin>
    <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.8.1</version></plugin>
  </plugins></build>
</project>
"""


class CentralTest(unittest.TestCase):
    def test_a_project_with_one_dependency_works_over_tls(self):
        quorum = self.enterContext(Quorum(BIN, size=1, secure=True))
        project = quorum.folder / "application"
        sources = project / "src/main/java"
        sources.mkdir(parents=True)
        shutil.copy(TOP / "tests/released/6d3d5cd/Consumer.java", sources)
        readme = (TOP / "client/java/README.md").read_text(encoding="utf-8")
        dependency, = re.findall("```xml\n(.*?)```", readme, re.DOTALL)
        (project / "pom.xml").write_text(POM.format(dependency=dependency), encoding="utf-8")
        run(*MAVEN, "compile", "dependency:build-classpath", "-Dmdep.outputFile=classpath", cwd=project)
        jars = (project / "classpath").read_text(encoding="utf-8")
        self.assertNotRegex(jars, "/usr/share|grpc-[a-z]+-1.41")
        printed = run(*JAVA, "-cp", f"{jars}:{project}/target/classes", "Consumer", quorum.endpoints,
                      quorum.certificates / "admin")
        self.assertIn("all works", printed)

        # The check of the server's name depends on the versions of gRPC and Netty.
        classpath = f"{jars}:{project}/tls:/usr/share/java/junit4.jar:/usr/share/java/hamcrest.jar"
        run("javac", "-cp", classpath, "-d", project / "tls", "-sourcepath", TOP / "tests/java",
            TOP / "tests/java/kvorum/client/TlsTest.java")
        run(*JAVA, "-cp", classpath, f"-Dkvorum.bin={BIN}", "org.junit.runner.JUnitCore", "kvorum.client.TlsTest")


if __name__ == "__main__":
    os.environ["MAVEN_OPTS"] = f"-XX:TieredStopAtLevel=1 {os.environ.get('MAVEN_OPTS', '')}"
    build = subprocess.run([*MAVEN, "--file", TOP / "client/java", f"-Doutput={WORK}", "install"],
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if build.returncode:
        print(build.stdout)
        sys.exit(77 if "Could not transfer artifact" in build.stdout else 1)
    unittest.main()
