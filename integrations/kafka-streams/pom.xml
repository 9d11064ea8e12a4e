<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv-kafka-streams</artifactId>
  <name>nokv-kafka-streams</name>
  <description>State stores for Kafka Streams</description>

  <properties>
    <maven.test.skip>${test.core_only}</maven.test.skip>
    <!-- The same classes also run with these versions. Spring Boot 3.5 brings the first, and 4.0 the second. -->
    <kafka-3.9.version>3.9.2</kafka-3.9.version>
    <kafka-4.1.version>4.1.2</kafka-4.1.version>
    <newest.kafka.libraries>org.apache.kafka:*,org.rocksdb:*,com.fasterxml.jackson.*:*,com.github.luben:*,org.xerial.snappy:*,at.yawk.lz4:*</newest.kafka.libraries>
    <older.kafka.tests>KafkaVersionTest</older.kafka.tests>
    <!-- What these tests need besides the test utilities. -->
    <older.kafka.artifact>kafka-streams</older.kafka.artifact>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>${kafka.version}</version><scope>provided</scope></dependency>

    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-test-utils</artifactId><version>${kafka.version}</version><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <id>kafka-3.9</id><goals><goal>test</goal></goals>
            <configuration>
              <skip>${test.skip_older}</skip>
              <reportNameSuffix>kafka-3.9</reportNameSuffix>
              <test>${older.kafka.tests}</test>
              <classpathDependencyExcludes>${newest.kafka.libraries}</classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-test-utils</artifactId><version>${kafka-3.9.version}</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.apache.kafka</groupId><artifactId>${older.kafka.artifact}</artifactId><version>${kafka-3.9.version}</version></additionalClasspathDependency>
              </additionalClasspathDependencies>
              <systemPropertyVariables><expected.kafka>${kafka-3.9.version}</expected.kafka></systemPropertyVariables>
            </configuration>
          </execution>
          <execution>
            <id>kafka-4.1</id><goals><goal>test</goal></goals>
            <configuration>
              <skip>${test.skip_older}</skip>
              <reportNameSuffix>kafka-4.1</reportNameSuffix>
              <test>${older.kafka.tests}</test>
              <classpathDependencyExcludes>${newest.kafka.libraries}</classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams-test-utils</artifactId><version>${kafka-4.1.version}</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.apache.kafka</groupId><artifactId>${older.kafka.artifact}</artifactId><version>${kafka-4.1.version}</version></additionalClasspathDependency>
              </additionalClasspathDependencies>
              <systemPropertyVariables><expected.kafka>${kafka-4.1.version}</expected.kafka></systemPropertyVariables>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- No module descriptor: Kafka's jars have no module names that it could rely on. -->
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive><manifestEntries><Automatic-Module-Name>nokv.kafka</Automatic-Module-Name></manifestEntries></archive>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- The long tests start a broker, which has large libraries, and do more with each older Kafka. -->
    <profile>
      <id>broker</id>
      <activation><property><name>test.excludedGroups</name><value>none</value></property></activation>
      <properties>
        <older.kafka.tests>KafkaVersionTest,ModelTest,DslTest,BrokerTest</older.kafka.tests>
        <older.kafka.artifact>kafka_2.13</older.kafka.artifact>
      </properties>
      <dependencies>
        <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka.version}</version><scope>test</scope></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
