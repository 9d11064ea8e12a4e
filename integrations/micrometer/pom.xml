<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv-micrometer</artifactId>
  <name>nokv-micrometer</name>
  <description>The metrics of a store in a registry of Micrometer</description>

  <properties>
    <maven.test.skip>${test.core_only}</maven.test.skip>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <!-- The application's registry brings it, in the version that it needs. -->
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-core</artifactId><version>${micrometer.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-registry-prometheus</artifactId><version>${micrometer.version}</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <resources><resource><directory>src/main/resources</directory><filtering>true</filtering></resource></resources>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive><manifestEntries><Automatic-Module-Name>nokv.micrometer</Automatic-Module-Name></manifestEntries></archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
