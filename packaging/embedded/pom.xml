<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv-embedded</artifactId>
  <name>nokv-embedded</name>
  <description>The one dependency of an application with an embedded store</description>

  <!-- No logging backend: the application chooses one for SLF4J. -->
  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.config</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.maps</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><scope>runtime</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>no-further-dependency</id><phase>validate</phase><goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>Every application with an embedded store would get this dependency. Put what needs it into an artifact of its own.</message>
                  <excludes><exclude>*</exclude></excludes>
                  <includes>
                    <include>${project.groupId}:nokv.spi</include>
                    <include>${project.groupId}:nokv.config</include>
                    <include>${project.groupId}:nokv.engine.lsm</include>
                    <include>${project.groupId}:nokv.maps</include>
                    <include>${project.groupId}:nokv.runtime</include>
                    <include>${project.groupId}:nokv.vfs</include>
                    <include>${project.groupId}:nokv.vlog</include>
                    <include>com.typesafe:config</include>
                    <include>io.airlift:aircompressor-v3</include>
                    <include>io.dropwizard.metrics:metrics-core</include>
                    <include>org.jspecify:jspecify</include>
                    <include>org.slf4j:slf4j-api</include>
                    <include>*:*:*:*:test</include>
                  </includes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
