<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>kvorum</groupId>
  <artifactId>kvorum-client</artifactId>
  <version>0.7.0</version>
  <name>Kvorum client</name>
  <description>The Java client of Kvorum, a metadata quorum, with its generated messages</description>
  <licenses>
    <license><name>Apache-2.0</name><url>https://www.apache.org/licenses/LICENSE-2.0.txt</url></license>
  </licenses>

  <properties>
    <grpc.version>1.86.0</grpc.version>
    <protobuf.version>4.37.1</protobuf.version>
    <protoc.grpc>/usr/bin/grpc_java_plugin</protoc.grpc>
    <protoc.include>.</protoc.include>
    <protos>${project.basedir}/../../protos</protos>
    <output>${project.basedir}/../../build/java</output>
    <!-- The provider for Pulsar embeds these classes, and Pulsar 4 runs on Java 17 and 21. -->
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <version>${protobuf.version}</version>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-stub</artifactId>
      <version>${grpc.version}</version>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-protobuf</artifactId>
      <version>${grpc.version}</version>
    </dependency>
    <!-- The private copy of Netty cannot conflict with the application's. -->
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-netty-shaded</artifactId>
      <version>${grpc.version}</version>
    </dependency>
    <dependency>
      <groupId>io.vavr</groupId>
      <artifactId>vavr</artifactId>
      <version>1.1.0</version>
    </dependency>
  </dependencies>

  <build>
    <directory>${output}</directory>
    <resources>
      <resource>
        <directory>${project.basedir}/../..</directory>
        <includes><include>LICENSE</include></includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.7.0</version>
        <executions>
          <execution>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules><requireMavenVersion><version>3.10</version></requireMavenVersion></rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.2.0</version>
        <executions>
          <execution>
            <id>protoc</id>
            <phase>generate-sources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <delete dir="${output}/protoc"/>
                <mkdir dir="${output}/protoc"/>
                <chmod perm="+x"><fileset dir="${output}" includes="tools/*.exe"/></chmod>
                <apply executable="${protoc}" dir="${protos}" relative="true" parallel="true"
                       failonerror="true">
                  <arg value="--plugin=protoc-gen-grpc=${protoc.grpc}"/>
                  <arg value="--proto_path=."/>
                  <arg value="--proto_path=${protoc.include}"/>
                  <arg value="--java_out=${output}/protoc"/>
                  <arg value="--grpc_out=${output}/protoc"/>
                  <!-- Without what only controllers and their offline tools use. -->
                  <fileset dir="${protos}" includes="kvorum/v1/*.proto google/rpc/*.proto"
                           excludes="**/raft.* **/control_record.* **/offline.* **/overview.*"/>
                </apply>
                <!-- The annotation left the JDK with Java 11, and is not worth a dependency. -->
                <replaceregexp match="@javax.annotation.Generated\(.*?proto&quot;\)" replace=""
                               flags="s" encoding="UTF-8">
                  <fileset dir="${output}/protoc" includes="**/*Grpc.java"/>
                </replaceregexp>
                <!-- The generated code takes nine tenths of the compiler's time. Its classes are kept
                     if the last complete build had the same code and settings. -->
                <copy file="${project.basedir}/pom.xml" tofile="${output}/protoc/settings"/>
                <echo file="${output}/protoc/settings" append="true">${java.version}
                  ${toString:maven.compile.classpath} ${maven.compiler.failOnWarning}</echo>
                <checksum totalproperty="checksum" todir="${output}/protoc/checksums" algorithm="SHA-256">
                  <fileset dir="${output}/protoc"/>
                </checksum>
                <touch file="${output}/protoc/${checksum}.built"/>
                <available property="unchanged" file="${output}/generated/${checksum}.built"/>
                <delete>
                  <fileset dir="${output}" includes="generated/** classes/**">
                    <exclude name="generated/**" if="unchanged"/>
                    <exclude name="classes/google/**" if="unchanged"/>
                    <exclude name="classes/kvorum/v1/**" if="unchanged"/>
                  </fileset>
                </delete>
                <mkdir dir="${output}/generated"/>
                <copy todir="${output}/generated">
                  <fileset dir="${output}/protoc" includes="**/*.java">
                    <present present="srconly" targetdir="${output}/generated"/>
                  </fileset>
                </copy>
              </target>
            </configuration>
          </execution>
          <execution>
            <id>classpath</id>
            <phase>package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <echo file="${output}/classpath" message="${toString:maven.runtime.classpath}"/>
                <copy todir="${output}/generated"><fileset dir="${output}/protoc" includes="*.built"/></copy>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compileSourceRoots>
                <root>${project.build.sourceDirectory}</root>
                <root>${output}/generated</root>
              </compileSourceRoots>
              <!-- Despite its name, `false` compiles only the sources that have no class. -->
              <useIncrementalCompilation>false</useIncrementalCompilation>
              <showWarnings>true</showWarnings>
              <proc>none</proc>
              <!-- The exceptions are about the libraries' jars and protoc's code. -->
              <compilerArgs><arg>-Xlint:all,-path,-classfile,-serial,-fallthrough</arg></compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.6.1</version>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.5.1</version>
      </plugin>
      <plugin>
        <artifactId>maven-install-plugin</artifactId>
        <version>3.2.0</version>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Adds the jars of sources and documentation that Maven Central requires. -->
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>build-helper-maven-plugin</artifactId>
            <version>3.9.1</version>
            <executions>
              <execution>
                <goals><goal>add-source</goal></goals>
                <configuration>
                  <sources><source>${output}/generated</source></sources>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-source-plugin</artifactId>
            <version>3.5.0</version>
            <configuration><excludes><exclude>*.built</exclude></excludes></configuration>
            <executions><execution><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-antrun-plugin</artifactId>
            <executions>
              <!-- Unlike Maven's own plugin, this can leave out the generated messages. -->
              <execution>
                <id>javadoc</id>
                <phase>package</phase>
                <goals><goal>run</goal></goals>
                <configuration>
                  <target>
                    <property name="docs" value="${output}/${project.build.finalName}-javadoc.jar"/>
                    <javadoc sourcepath="${project.build.sourceDirectory}" destdir="${output}/javadoc"
                             classpathref="maven.compile.classpath" encoding="UTF-8"
                             additionalparam="-Xdoclint:none" failonerror="true"/>
                    <jar destfile="${docs}" basedir="${output}/javadoc">
                      <metainf dir="${output}/classes/META-INF" includes="LICENSE"/>
                    </jar>
                    <attachartifact file="${docs}" classifier="javadoc" type="jar"/>
                  </target>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- Downloads the code generators from Maven Central, unless -Dprotoc names a local one. -->
    <profile>
      <id>download-generators</id>
      <activation><property><name>!protoc</name></property></activation>
      <properties>
        <protoc>${output}/tools/protoc.exe</protoc>
        <protoc.grpc>${output}/tools/protoc-gen-grpc-java.exe</protoc.grpc>
        <protoc.include>${output}/tools</protoc.include>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>kr.motd.maven</groupId>
            <artifactId>os-maven-plugin</artifactId>
            <version>1.7.1</version>
            <executions>
              <execution><phase>validate</phase><goals><goal>detect</goal></goals></execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-dependency-plugin</artifactId>
            <version>3.11.0</version>
            <configuration><outputDirectory>${output}/tools</outputDirectory></configuration>
            <executions>
              <execution>
                <id>generators</id>
                <phase>initialize</phase>
                <goals><goal>copy</goal></goals>
                <configuration>
                  <stripVersion>true</stripVersion>
                  <stripClassifier>true</stripClassifier>
                  <overWriteReleases>true</overWriteReleases>
                  <artifactItems>
                    <artifactItem>
                      <groupId>com.google.protobuf</groupId>
                      <artifactId>protoc</artifactId>
                      <version>${protobuf.version}</version>
                      <classifier>${os.detected.classifier}</classifier>
                      <type>exe</type>
                    </artifactItem>
                    <artifactItem>
                      <groupId>io.grpc</groupId>
                      <artifactId>protoc-gen-grpc-java</artifactId>
                      <version>${grpc.version}</version>
                      <classifier>${os.detected.classifier}</classifier>
                      <type>exe</type>
                    </artifactItem>
                  </artifactItems>
                </configuration>
              </execution>
              <execution>
                <id>well-known-types</id>
                <phase>initialize</phase>
                <goals><goal>unpack-dependencies</goal></goals>
                <configuration>
                  <includeArtifactIds>protobuf-java</includeArtifactIds>
                  <includes>**/*.proto</includes>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
