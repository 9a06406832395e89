<?xml version="1.0" encoding="UTF-8"?>
<!-- Maven settings that send every request to Maven Central. Pulsar's POM names third-party
     repositories, which Maven would otherwise ask first. A mirror in the user's settings still wins. -->
<settings xmlns="http://maven.apache.org/SETTINGS/1.0.0">
  <mirrors>
    <mirror>
      <id>central</id>
      <mirrorOf>*</mirrorOf>
      <url>https://repo.maven.apache.org/maven2</url>
    </mirror>
  </mirrors>
</settings>
