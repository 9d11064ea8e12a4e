<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nokv</groupId><artifactId>nokv-parent</artifactId><version>0.6.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>nokv-spring-boot-starter</artifactId>
  <name>nokv-spring-boot-starter</name>
  <description>A store, a cache manager, health and metrics for Spring Boot</description>

  <properties>
    <maven.test.skip>${test.core_only}</maven.test.skip>
    <!-- The test framework of Spring 7 needs JUnit 6. -->
    <junit.version>6.1.3</junit.version>
    <!-- The versions of Spring that the two of Spring Boot bring. -->
    <spring.version>7.1.1</spring.version>
    <spring-6.version>6.2.19</spring-6.version>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv-micrometer</artifactId></dependency>

    <!-- The application brings Spring, in its own version, and decides whether it has health and metrics. -->
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>${spring-boot.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-health</artifactId><version>${spring-boot.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-core</artifactId><version>${micrometer.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework</groupId><artifactId>spring-tx</artifactId><version>${spring.version}</version><scope>provided</scope></dependency>
    <!-- Boot 4 brings Jackson 3, and Boot 3 Jackson 2. Not their newest lines: the starter must also run on those of an older Boot. -->
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>3.1.9</version><scope>provided</scope></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>2.21.9</version><scope>provided</scope></dependency>
    <!-- Health was here in Boot 3. -->
    <dependency>
      <groupId>org.springframework.boot</groupId><artifactId>spring-boot-actuator</artifactId><version>${spring-boot-3.version}</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- For nokv.spring.test. -->
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-test-autoconfigure</artifactId><version>${spring-boot.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><scope>provided</scope></dependency>

    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-cache</artifactId><version>${spring-boot.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-micrometer-metrics</artifactId><version>${spring-boot.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-jdbc</artifactId><version>${spring-boot.version}</version><scope>test</scope></dependency>
    <dependency><groupId>com.h2database</groupId><artifactId>h2</artifactId><version>2.6.260</version><scope>test</scope></dependency>
    <dependency><groupId>com.github.ben-manes.caffeine</groupId><artifactId>caffeine</artifactId><version>3.3.1</version><scope>test</scope></dependency>
    <dependency><groupId>io.projectreactor</groupId><artifactId>reactor-core</artifactId><version>3.9.1</version><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.raftstore</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.metrics</artifactId><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.tso</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.27.7</version><scope>test</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>metadata-for-ides</id><phase>process-classes</phase><goals><goal>exec</goal></goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <arguments>
                <argument>-classpath</argument><classpath/><argument>nokv.spring.MetadataWriter</argument>
                <argument>${project.build.outputDirectory}/META-INF/spring-configuration-metadata.json</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- The same classes and tests run with each version of Spring Boot. -->
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <id>default-test</id>
            <configuration>
              <classpathDependencyExcludes><exclude>org.springframework.boot:spring-boot-actuator</exclude></classpathDependencyExcludes>
              <systemPropertyVariables><expected.boot>${spring-boot.version}</expected.boot></systemPropertyVariables>
            </configuration>
          </execution>
          <execution>
            <id>boot-3</id><goals><goal>test</goal></goals>
            <configuration>
              <skip>${test.skip_older}</skip>
              <reportNameSuffix>boot-3</reportNameSuffix>
              <excludes><exclude>**/PendingWritesTest.java</exclude><exclude>**/*$*</exclude></excludes>
              <classpathDependencyExcludes>
                <exclude>org.springframework:*</exclude><exclude>org.springframework.boot:*</exclude><exclude>io.micrometer:*</exclude>
                <exclude>commons-logging:*</exclude><exclude>tools.jackson.core:*</exclude>
              </classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-actuator</artifactId><version>${spring-boot-3.version}</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-test-autoconfigure</artifactId><version>${spring-boot-3.version}</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework</groupId><artifactId>spring-jdbc</artifactId><version>${spring-6.version}</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework</groupId><artifactId>spring-context-support</artifactId><version>${spring-6.version}</version></additionalClasspathDependency>
                <!-- As the web starters of Boot 3 bring it. -->
                <additionalClasspathDependency><groupId>com.fasterxml.jackson.datatype</groupId><artifactId>jackson-datatype-jdk8</artifactId><version>2.21.9</version></additionalClasspathDependency>
              </additionalClasspathDependencies>
              <systemPropertyVariables><expected.boot>${spring-boot-3.version}</expected.boot></systemPropertyVariables>
            </configuration>
          </execution>
          <!-- Boot replaces our Netty, and from 4.1 on our gRPC and protobuf, with the versions in its spring-boot-dependencies.
               A cluster client must run on those. Boot 3.5 brings Netty 4.1, which its applications have to override. -->
          <execution>
            <id>cluster-boot-4.0</id><goals><goal>test</goal></goals>
            <configuration>
              <skip>${test.skip_older}</skip>
              <reportNameSuffix>cluster-boot-4.0</reportNameSuffix>
              <includes><include>**/ClusterTest.java</include></includes>
              <classpathDependencyExcludes>
                <exclude>org.springframework:*</exclude><exclude>org.springframework.boot:*</exclude><exclude>io.micrometer:*</exclude>
                <exclude>io.netty:*</exclude>
              </classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-health</artifactId><version>4.0.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>4.0.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-micrometer-metrics</artifactId><version>4.0.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-cache</artifactId><version>4.0.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-jdbc</artifactId><version>4.0.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-test-autoconfigure</artifactId><version>4.0.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.netty</groupId><artifactId>netty-codec-http2</artifactId><version>4.2.7.Final</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.netty</groupId><artifactId>netty-handler-proxy</artifactId><version>4.2.7.Final</version></additionalClasspathDependency>
              </additionalClasspathDependencies>
              <systemPropertyVariables>
                <expected.boot>4.0.0</expected.boot><expected.netty>4.2.7.Final</expected.netty>
              </systemPropertyVariables>
            </configuration>
          </execution>
          <execution>
            <id>cluster-boot-4.1</id><goals><goal>test</goal></goals>
            <configuration>
              <skip>${test.skip_older}</skip>
              <reportNameSuffix>cluster-boot-4.1</reportNameSuffix>
              <includes><include>**/ClusterTest.java</include></includes>
              <classpathDependencyExcludes>
                <exclude>org.springframework:*</exclude><exclude>org.springframework.boot:*</exclude><exclude>io.micrometer:*</exclude>
                <exclude>io.netty:*</exclude><exclude>io.grpc:*</exclude><exclude>com.google.protobuf:*</exclude>
              </classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-health</artifactId><version>4.1.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>4.1.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-micrometer-metrics</artifactId><version>4.1.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-cache</artifactId><version>4.1.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-jdbc</artifactId><version>4.1.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-test-autoconfigure</artifactId><version>4.1.0</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.netty</groupId><artifactId>netty-codec-http2</artifactId><version>4.2.15.Final</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.netty</groupId><artifactId>netty-handler-proxy</artifactId><version>4.2.15.Final</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>4.34.2</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId><version>1.80.0</version><exclusions><exclusion><groupId>io.netty</groupId><artifactId>*</artifactId></exclusion></exclusions></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId><version>1.80.0</version><exclusions><exclusion><groupId>com.google.protobuf</groupId><artifactId>*</artifactId></exclusion></exclusions></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId><version>1.80.0</version></additionalClasspathDependency>
              </additionalClasspathDependencies>
              <systemPropertyVariables>
                <expected.boot>4.1.0</expected.boot><expected.netty>4.2.15.Final</expected.netty>
                <expected.grpc>1.80.0</expected.grpc><expected.protobuf>4.34.2</expected.protobuf>
              </systemPropertyVariables>
            </configuration>
          </execution>
          <execution>
            <id>cluster-boot-4.2</id><goals><goal>test</goal></goals>
            <configuration>
              <skip>${test.skip_older}</skip>
              <reportNameSuffix>cluster-boot-4.2</reportNameSuffix>
              <includes><include>**/ClusterTest.java</include></includes>
              <classpathDependencyExcludes>
                <exclude>org.springframework.boot:spring-boot-actuator</exclude>
                <exclude>io.netty:*</exclude><exclude>io.grpc:*</exclude><exclude>com.google.protobuf:*</exclude>
              </classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency><groupId>io.netty</groupId><artifactId>netty-codec-http2</artifactId><version>4.2.22.Final</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.netty</groupId><artifactId>netty-handler-proxy</artifactId><version>4.2.22.Final</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>4.36.2</version></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId><version>1.84.1</version><exclusions><exclusion><groupId>io.netty</groupId><artifactId>*</artifactId></exclusion></exclusions></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId><version>1.84.1</version><exclusions><exclusion><groupId>com.google.protobuf</groupId><artifactId>*</artifactId></exclusion></exclusions></additionalClasspathDependency>
                <additionalClasspathDependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId><version>1.84.1</version></additionalClasspathDependency>
              </additionalClasspathDependencies>
              <systemPropertyVariables>
                <expected.boot>${spring-boot.version}</expected.boot><expected.netty>4.2.22.Final</expected.netty>
                <expected.grpc>1.84.1</expected.grpc><expected.protobuf>4.36.2</expected.protobuf>
              </systemPropertyVariables>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive><manifestEntries><Automatic-Module-Name>nokv.spring</Automatic-Module-Name></manifestEntries></archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
