<?xml version="1.0" encoding="UTF-8"?>
<!-- Needs the installed client. See docs/development/pulsar.md. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>kvorum</groupId>
  <artifactId>kvorum-pulsar</artifactId>
  <version>0.7.0</version>
  <name>Kvorum provider for Apache Pulsar</name>
  <description>A metadata store for Apache Pulsar and its bookies, on Kvorum</description>
  <licenses>
    <license><name>Apache-2.0</name><url>https://www.apache.org/licenses/LICENSE-2.0.txt</url></license>
  </licenses>

  <properties>
    <!-- The jar also works with other releases. See src/stubs. -->
    <pulsar.version>4.2.4</pulsar.version>
    <output>${project.basedir}/../../../build/java</output>
    <!-- Pulsar 4 runs on Java 17 and 21. -->
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencies>
    <dependency>
      <groupId>kvorum</groupId>
      <artifactId>kvorum-client</artifactId>
      <version>${project.version}</version>
    </dependency>
    <!-- Without Pulsar's dependencies, because Maven would mix their versions into the client's. -->
    <dependency>
      <groupId>org.apache.pulsar</groupId>
      <artifactId>pulsar-metadata</artifactId>
      <version>${pulsar.version}</version>
      <scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>io.opentelemetry</groupId>
      <artifactId>opentelemetry-api</artifactId>
      <version>1.45.0</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-core</artifactId>
      <version>2.17.2</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
      <version>2.0.13</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>${output}/pulsar</directory>
    <finalName>kvorum-pulsar</finalName>
    <resources>
      <resource>
        <directory>${project.basedir}/../../..</directory>
        <includes><include>LICENSE</include></includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <compileSourceRoots>
            <root>${project.build.sourceDirectory}</root>
            <root>${project.basedir}/src/stubs/java</root>
          </compileSourceRoots>
          <showWarnings>true</showWarnings>
          <proc>none</proc>
          <compilerArgs><arg>-Xlint:all,-path,-classfile,-serial,-try</arg></compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.5.1</version>
        <!-- Otherwise a second build would shade the shaded jar. -->
        <configuration>
          <forceCreation>true</forceCreation>
          <excludes><exclude>org/**</exclude></excludes>
        </configuration>
      </plugin>
      <!-- The jar has private copies of the client's libraries, because Pulsar has other versions. -->
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <goals><goal>shade</goal></goals>
            <configuration>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <artifactSet>
                <excludes>
                  <exclude>*:*annotations</exclude>
                  <exclude>com.google.code.findbugs:jsr305</exclude>
                  <exclude>org.checkerframework:*</exclude>
                  <exclude>org.jspecify:*</exclude>
                </excludes>
              </artifactSet>
              <filters>
                <filter>
                  <artifact>*:*</artifact>
                  <excludes>
                    <exclude>**/*.proto</exclude>
                    <exclude>**/module-info.class</exclude>
                    <exclude>META-INF/io.netty.versions.properties</exclude>
                    <exclude>META-INF/native/**</exclude>
                    <exclude>META-INF/native-image/**</exclude>
                    <exclude>META-INF/services/reactor.*</exclude>
                  </excludes>
                </filter>
              </filters>
              <relocations>
                <relocation><pattern>com.google.</pattern><shadedPattern>kvorum.shaded.com.google.</shadedPattern></relocation>
                <relocation><pattern>io.grpc.</pattern><shadedPattern>kvorum.shaded.io.grpc.</shadedPattern></relocation>
                <relocation><pattern>io.perfmark.</pattern><shadedPattern>kvorum.shaded.io.perfmark.</shadedPattern></relocation>
                <relocation><pattern>io.vavr.</pattern><shadedPattern>kvorum.shaded.io.vavr.</shadedPattern></relocation>
              </relocations>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
