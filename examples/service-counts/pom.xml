<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>service-counts</artifactId>
  <version>1</version>
  <description>A third-party plugin: a service that follows a feed and shows a panel. Build it with mvn package and put the jar into the plugins folder.</description>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <nokv.version>0.6.0</nokv.version>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.service</artifactId><version>${nokv.version}</version><scope>provided</scope></dependency>
    <!-- The contract, with JUnit, and the parts of NoKV on which it runs the plugin. -->
    <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><version>${nokv.version}</version><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId><version>${nokv.version}</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <!-- Pinned, so that the build does not depend on the defaults of the installed Maven. -->
    <plugins>
      <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
        <configuration>
          <useModulePath>false</useModulePath>
          <argLine>--enable-native-access=ALL-UNNAMED</argLine>
          <redirectTestOutputToFile>true</redirectTestOutputToFile>
        </configuration>
      </plugin>
      <plugin><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version></plugin>
    </plugins>
  </build>
</project>
