<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.4.0</version></parent>
  <artifactId>nokv.raftstore</artifactId>
  <name>nokv.raftstore</name>
  <description>Multi-raft replication</description>

  <properties>
    <!-- One of the tests usually waits for a slow network. -->
    <test.parallelism>3</test.parallelism>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.changes</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.net</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-common</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport</artifactId></dependency>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.history</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.fault</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><groupId>io.github.ascopes</groupId><artifactId>protobuf-maven-plugin</artifactId></plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <testExcludes>
            <exclude>**/RedisSimulationTest.java</exclude>
            <exclude>**/SimulatedCalls.java</exclude>
            <exclude>**/SimulatedRedis.java</exclude>
          </testExcludes>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Only the Redis simulation needs the front, and its tests are slow or long. Without it, the modules overlap. -->
    <profile>
      <id>slow</id>
      <activation><property><name>test.excludedGroups</name></property></activation>
      <dependencies>
        <dependency><groupId>nokv</groupId><artifactId>nokv.protocol.resp</artifactId><scope>test</scope></dependency>
      </dependencies>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration><testExcludes combine.self="override"/></configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
