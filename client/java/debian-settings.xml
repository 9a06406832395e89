<?xml version="1.0" encoding="UTF-8"?>
<!-- Has Maven take every library and plugin from Debian's packages. -->
<settings>
  <mirrors>
    <mirror>
      <id>debian</id>
      <mirrorOf>*</mirrorOf>
      <url>file:///usr/share/maven-repo</url>
    </mirror>
  </mirrors>
</settings>
