<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>clients</artifactId>
  <name>clients</name>
  <description>Tests of the frameworks in docs/guide/works-with.md; nothing of it is in the product</description>

  <properties><release.skip>true</release.skip></properties>

  <dependencies>
    <!-- Only for the order of the build: the tests start the distribution. -->
    <dependency><groupId>nokv</groupId><artifactId>nokv.launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.redisson</groupId><artifactId>redisson</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.springframework.data</groupId><artifactId>spring-data-redis</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.springframework.session</groupId><artifactId>spring-session-data-redis</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.lettuce</groupId><artifactId>lettuce-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-failsafe-plugin</artifactId>
        <executions>
          <execution>
            <goals><goal>integration-test</goal><goal>verify</goal></goals>
            <configuration>
              <!-- Most of the time, these tests wait for a process. -->
              <properties>
                <configurationParameters>
                  junit.jupiter.execution.parallel.enabled = true
                  junit.jupiter.execution.parallel.mode.default = concurrent
                  junit.jupiter.execution.parallel.config.strategy = fixed
                  junit.jupiter.execution.parallel.config.fixed.parallelism = 4
                  junit.jupiter.execution.timeout.default = 3 m
                </configurationParameters>
              </properties>
              <systemPropertyVariables>
                <nokv.distribution>${maven.multiModuleProjectDirectory}/nokv.launcher/target/nokv</nokv.distribution>
                <nokv.jvm_options>${test.jit}</nokv.jvm_options>
                <!-- With io_uring, an event loop of Lettuce sometimes never ends, and its shutdown waits for that. -->
                <io.lettuce.core.iouring>false</io.lettuce.core.iouring>
              </systemPropertyVariables>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
