<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv-bom</artifactId>
  <packaging>pom</packaging>
  <name>nokv-bom</name>
  <description>The versions of all artifacts of NoKV, for import into an application's dependencyManagement</description>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv-kafka-streams</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv-micrometer</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv-spring-boot-starter</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.admin</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.backup</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.backup.s3</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.changes</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.config</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.launcher</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.maps</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.metrics</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.protocol.resp</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.raftstore</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.net</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.redis</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.redis.json</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.redis.bloom</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.service</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.standby</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.tso</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.fault</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.encrypted</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><version>${project.version}</version></dependency>
    </dependencies>
  </dependencyManagement>

  <!-- Every build removes the parent: it would manage the versions of all that the build uses in applications, too. -->
  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>flatten-maven-plugin</artifactId>
        <configuration>
          <updatePomFile>true</updatePomFile>
          <pomElements><dependencyManagement>interpolate</dependencyManagement><dependencies>remove</dependencies></pomElements>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
