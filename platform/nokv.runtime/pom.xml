<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv.runtime</artifactId>
  <name>nokv.runtime</name>
  <description>Assembles a node, and holds what the plugins of NoKV share</description>

  <properties>
    <!-- Every other module waits for these tests. -->
    <test.classes>concurrent</test.classes>
    <test.parallelism>3</test.parallelism>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
  </dependencies>

  <build>
    <resources><resource><directory>src/main/resources</directory><filtering>true</filtering></resource></resources>
  </build>
</project>
