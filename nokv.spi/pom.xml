<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version></parent>
  <artifactId>nokv.spi</artifactId>
  <name>nokv.spi</name>
  <description>API for applications (nokv.api) and SPI for plugins (nokv.spi)</description>

  <properties>
    <!-- Every other module waits for these tests. -->
    <test.classes>concurrent</test.classes>
    <test.parallelism>3</test.parallelism>
  </properties>

  <dependencies>
    <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
</project>
