<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>word-count</artifactId>
  <version>1</version>
  <description>A Kafka Streams application with its state in NoKV. Run it: mvn compile exec:exec</description>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <nokv.version>0.6.0</nokv.version>
    <broker>localhost:9092</broker>
    <data>${project.build.directory}/data</data>
  </properties>

  <dependencies>
    <dependency><groupId>nokv</groupId><artifactId>nokv-kafka-streams</artifactId><version>${nokv.version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>4.4.0</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><version>2.0.20</version><scope>runtime</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
        <configuration>
          <executable>${java.home}/bin/java</executable>
          <arguments><argument>--enable-native-access=ALL-UNNAMED</argument><argument>-classpath</argument><classpath/><argument>example.WordCount</argument><argument>bootstrap.servers=${broker}</argument><argument>state.dir=${data}</argument></arguments>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
