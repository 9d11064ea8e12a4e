<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv.backup.s3</artifactId>
  <name>nokv.backup.s3</name>
  <description>Keeps backups in a bucket of Amazon S3, or of a server with its protocol</description>

  <properties>
    <maven.test.skip>${test.core_only}</maven.test.skip>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.backup</artifactId></dependency>
    <!-- With the HTTP client of the JDK, in place of Apache's and Netty's. -->
    <dependency>
      <groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>${aws.version}</version>
      <exclusions>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache-client</artifactId></exclusion>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache5-client</artifactId></exclusion>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>netty-nio-client</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>url-connection-client</artifactId><version>${aws.version}</version></dependency>
    <!-- For the credentials of a role, as in Kubernetes. -->
    <dependency>
      <groupId>software.amazon.awssdk</groupId><artifactId>sts</artifactId><version>${aws.version}</version><scope>runtime</scope>
      <exclusions>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache-client</artifactId></exclusion>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache5-client</artifactId></exclusion>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>netty-nio-client</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
