<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv.simulation</artifactId>
  <name>nokv.simulation</name>
  <description>The deterministic simulation of a cluster; nothing of it is in the product</description>

  <properties><release.skip>true</release.skip></properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.raftstore</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.tso</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.protocol.resp</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.standby</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.history</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration><skipIfEmpty>true</skipIfEmpty></configuration>
      </plugin>
      <plugin>
        <artifactId>maven-install-plugin</artifactId>
        <configuration><skip>true</skip></configuration>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <argLine>${test.jit} ${test.jvm_limits} -Dnokv.long_run=${test.long_run} ${test.argLine} "@${project.basedir}/jvm.options"</argLine>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- For the script `simulate`, together with "unchecked": compiles these tests and no others. -->
    <profile>
      <id>simulate</id>
      <properties><maven.test.skip>false</maven.test.skip></properties>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-dependency-plugin</artifactId>
            <executions>
              <execution>
                <id>class-path</id><phase>test-compile</phase><goals><goal>build-classpath</goal></goals>
                <configuration><outputFile>${project.build.directory}/class-path</outputFile></configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
