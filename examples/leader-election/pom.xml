<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>leader-election</artifactId>
  <version>1</version>
  <description>A lock and a watch, embedded or on a cluster. Run it: mvn compile exec:exec</description>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <nokv.version>0.6.0</nokv.version>
    <!-- See the class Election. -->
    <members/>
    <certificates/>
    <graphite/>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId><version>${nokv.version}</version></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.raftstore</artifactId><version>${nokv.version}</version><scope>runtime</scope></dependency>
    <dependency><groupId>nokv</groupId><artifactId>nokv.tso</artifactId><version>${nokv.version}</version><scope>runtime</scope></dependency>
    <dependency>
      <groupId>io.dropwizard.metrics</groupId><artifactId>metrics-graphite</artifactId><version>4.2.40</version>
      <exclusions><exclusion><groupId>com.rabbitmq</groupId><artifactId>amqp-client</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version><scope>runtime</scope></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><version>2.0.20</version><scope>runtime</scope></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>5.14.5</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
        <configuration><argLine>--enable-native-access=ALL-UNNAMED</argLine></configuration>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
        <configuration>
          <executable>${java.home}/bin/java</executable>
          <arguments>
            <argument>--enable-native-access=ALL-UNNAMED</argument><argument>-classpath</argument><classpath/>
            <argument>-Dmembers=${members}</argument><argument>-Dcertificates=${certificates}</argument>
            <argument>-Dgraphite=${graphite}</argument><argument>example.Election</argument>
          </arguments>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
