<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version></parent>
  <artifactId>nokv.launcher</artifactId>
  <name>nokv.launcher</name>
  <description>The launcher: reads the topology file, assembles a node and runs it</description>

  <properties>
    <!-- The libraries that nokv.backup.s3 loads from lib-s3/ when it is first used. -->
    <s3.groups>software.amazon.awssdk,org.reactivestreams</s3.groups>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.backup</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.changes</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.net</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.maps</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.config</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.service</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.admin</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.metrics</artifactId></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
    <dependency><groupId>org.jline</groupId><artifactId>jline-reader</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId></dependency>
    <dependency><groupId>org.jline</groupId><artifactId>jline-terminal-ffm</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.fault</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.encrypted</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.tso</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.raftstore</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.protocol.resp</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.redis.json</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.redis.bloom</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.standby</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.backup.s3</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.history</artifactId><scope>test</scope></dependency>
    <!-- The examples are built against it. -->
    <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId><scope>test</scope></dependency>
    <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId><scope>test</scope></dependency>
  </dependencies>

  <!--
    The distribution: target/nokv with bin/nokv-launcher, lib/*.jar (the module path) and plugins/. Made in the package phase, so that the integration tests start
    what users start.
  -->
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-clean-plugin</artifactId>
        <executions>
          <execution>
            <id>no-stale-jars</id><phase>prepare-package</phase><goals><goal>clean</goal></goals>
            <configuration>
              <excludeDefaultDirectories>true</excludeDefaultDirectories>
              <filesets><fileset><directory>${project.build.directory}/nokv</directory></fileset></filesets>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>distribution-jars</id><phase>package</phase><goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope><excludeGroupIds>${s3.groups}</excludeGroupIds>
              <outputDirectory>${project.build.directory}/nokv/lib</outputDirectory>
            </configuration>
          </execution>
          <execution>
            <id>s3-jars</id><phase>package</phase><goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope><includeGroupIds>${s3.groups}</includeGroupIds>
              <outputDirectory>${project.build.directory}/nokv/lib-s3</outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>distribution</id><phase>package</phase><goals><goal>exec</goal></goals>
            <configuration>
              <executable>/bin/sh</executable>
              <arguments>
                <argument>${project.basedir}/src/main/dist/assemble.sh</argument>
                <argument>${project.build.directory}/${project.build.finalName}.jar</argument>
                <argument>${project.build.directory}/nokv</argument>
                <argument>${project.version}</argument>
                <argument>${aot.training}</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- These tests share the state of their process, such as its log. -->
          <forkCount>${test.launcher_forks}</forkCount>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-failsafe-plugin</artifactId>
        <executions>
          <execution>
            <goals><goal>integration-test</goal><goal>verify</goal></goals>
            <configuration>
              <systemPropertyVariables>
                <nokv.distribution>${project.build.directory}/nokv</nokv.distribution>
                <nokv.jvm_options>${test.jit} ${it.server_options}</nokv.jvm_options>
                <nokv.root>${maven.multiModuleProjectDirectory}</nokv.root>
                <nokv.repository>${settings.localRepository}</nokv.repository>
              </systemPropertyVariables>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
