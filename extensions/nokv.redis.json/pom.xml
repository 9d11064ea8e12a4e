<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv.redis.json</artifactId>
  <name>nokv.redis.json</name>
  <description>The JSON type and commands of Redis</description>

  <properties>
    <maven.test.skip>${test.core_only}</maven.test.skip>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.redis</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-core</artifactId><version>${jackson.version}</version><scope>test</scope></dependency>
    <dependency><groupId>com.google.re2j</groupId><artifactId>re2j</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.protocol.resp</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
