<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version></parent>
  <artifactId>nokv.vlog</artifactId>
  <name>nokv.vlog</name>
  <description>The value log, and inline</description>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
