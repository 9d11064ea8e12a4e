<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version></parent>
  <artifactId>nokv.protocol.resp</artifactId>
  <name>nokv.protocol.resp</name>
  <description>The Redis protocol</description>

  <properties>
    <!-- Most of the time, these tests wait for a reply or a time limit. -->
    <test.classes>concurrent</test.classes>
    <test.parallelism>4</test.parallelism>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.net</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.redis</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.history</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.dynatrace.hash4j</groupId><artifactId>hash4j</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-classes-io_uring</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-io_uring</artifactId><classifier>linux-x86_64</classifier><scope>runtime</scope></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>party.iroiro.luajava</groupId><artifactId>luajava</artifactId></dependency>
    <dependency><groupId>party.iroiro.luajava</groupId><artifactId>lua51</artifactId></dependency>
    <dependency><groupId>party.iroiro.luajava</groupId><artifactId>lua51-platform</artifactId><classifier>natives-desktop</classifier><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.fault</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.encrypted</artifactId><scope>test</scope></dependency>
    <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.lettuce</groupId><artifactId>lettuce-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.moilioncircle</groupId><artifactId>redis-replicator</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.code-intelligence</groupId><artifactId>jazzer</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- With io_uring, an event loop of Lettuce sometimes never ends, and its shutdown waits for that. -->
          <systemPropertyVariables><io.lettuce.core.iouring>false</io.lettuce.core.iouring></systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
