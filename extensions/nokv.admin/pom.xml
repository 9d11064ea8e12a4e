<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv.admin</artifactId>
  <name>nokv.admin</name>
  <description>Service with the admin endpoint and page, and their client</description>

  <properties>
    <maven.test.skip>${test.core_only}</maven.test.skip>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.service</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.maps</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.metrics</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.net</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- The admin endpoint closes stalled requests after 10 s; a test need not wait so long. -->
          <systemPropertyVariables><sun.net.httpserver.maxReqTime>2</sun.net.httpserver.maxReqTime></systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
