<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version></parent>
  <artifactId>nokv.engine.lsm</artifactId>
  <name>nokv.engine.lsm</name>
  <description>The LSM engine; the local replicator and oracle</description>

  <properties>
    <!-- Only the optimizing compiler reorders memory accesses enough to show the races of lock-free code. -->
    <test.jit>-XX:TieredStopAtLevel=4</test.jit>
    <test.classes>concurrent</test.classes>
    <test.parallelism>3</test.parallelism>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>io.airlift</groupId><artifactId>aircompressor-v3</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.fault</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.encrypted</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.maps</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.google.guava</groupId><artifactId>guava-testlib</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
