<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd"
         child.project.url.inherit.append.path="false">
  <modelVersion>4.0.0</modelVersion>
  <groupId>nokv</groupId>
  <artifactId>nokv-parent</artifactId>
  <version>0.6.0</version>
  <packaging>pom</packaging>
  <name>NoKV</name>
  <description>A plugin-based storage platform for the JVM: embedded, replicated, and spoken to in the Redis protocol.</description>
  <url>${release.url}</url>
  <licenses>
    <license><name>Apache-2.0</name><url>https://www.apache.org/licenses/LICENSE-2.0</url></license>
  </licenses>
  <developers>
    <developer><name>${release.developer.name}</name><email>${release.developer.email}</email></developer>
  </developers>
  <scm child.scm.connection.inherit.append.path="false" child.scm.url.inherit.append.path="false">
    <connection>${release.scm.connection}</connection><url>${release.scm.url}</url>
  </scm>

  <!-- The profiles "slow" and "no-tests" add the integrations and the packages, which the quick tests do not need. -->
  <modules>
    <module>nokv.spi</module>
    <module>platform/nokv.runtime</module>
    <module>platform/nokv.net</module>
    <module>platform/nokv.maps</module>
    <module>platform/nokv.redis</module>
    <module>testing/nokv.testkit</module>
    <module>platform/nokv.service</module>
    <module>testing/nokv.conformance</module>
    <module>nokv.vfs</module>
    <module>nokv.vfs.fault</module>
    <module>extensions/nokv.vfs.encrypted</module>
    <module>nokv.vlog</module>
    <module>nokv.engine.lsm</module>
    <module>platform/nokv.changes</module>
    <module>nokv.tso</module>
    <module>testing/nokv.history</module>
    <module>nokv.raftstore</module>
    <module>nokv.protocol.resp</module>
    <module>testing/nokv.simulation</module>
    <module>extensions/nokv.redis.json</module>
    <module>extensions/nokv.redis.bloom</module>
    <module>platform/nokv.config</module>
    <module>extensions/nokv.metrics</module>
    <module>extensions/nokv.admin</module>
    <module>extensions/nokv.standby</module>
    <module>extensions/nokv.backup</module>
    <module>extensions/nokv.backup.s3</module>
    <module>packaging/embedded</module>
    <module>packaging/bom</module>
    <module>nokv.launcher</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2027-01-05T00:00:00Z</project.build.outputTimestamp>
    <!-- Given for a release; see docs/internals/releasing.md. -->
    <release.url/>
    <release.developer.name/>
    <release.developer.email/>
    <release.scm.connection/>
    <release.scm.url/>
    <release.directory>${maven.multiModuleProjectDirectory}/target/release</release.directory>
    <release.unsigned>true</release.unsigned>
    <!-- True in the modules that are not published. -->
    <release.skip>false</release.skip>
    <!-- Named by the modules that use it: the Spring Boot integration takes Spring's version. -->
    <jackson.version>3.3.1</jackson.version>
    <aws.version>2.61.10</aws.version>
    <kafka.version>4.4.0</kafka.version>
    <micrometer.version>1.18.1</micrometer.version>
    <spring-boot.version>4.2.1</spring-boot.version>
    <!-- The starter also runs on this one. -->
    <spring-boot-3.version>3.5.16</spring-boot-3.version>
    <!-- Not 6: the conformance kit serves plugins on JUnit 5 and 6. -->
    <junit.version>5.14.5</junit.version>
    <!-- The newest version for which Maven Central serves the binding, Lua and its native libraries together. -->
    <luajava.version>4.0.2</luajava.version>
    <metrics.version>4.2.40</metrics.version>
    <jline.version>4.7.1</jline.version>
    <netty.version>4.2.22.Final</netty.version>
    <!-- 1.86 fails on the Netty that Spring Boot 4.0 gives its applications. -->
    <grpc.version>1.85.1</grpc.version>
    <!-- Generated code runs on this and any later gRPC. It is the oldest that a supported Spring Boot brings: that of 4.1.0. -->
    <grpc.generator.version>1.80.0</grpc.generator.version>
    <protobuf.version>4.37.1</protobuf.version>
    <!-- Generated code refuses an older protobuf. This is the oldest that a supported Spring Boot brings: that of 4.1.0. -->
    <protobuf.generator.version>4.34.2</protobuf.generator.version>
    <slf4j.version>2.0.20</slf4j.version>
    <!-- Set by a build that wants a longer or narrower test run; see docs/internals/testing.md. -->
    <test.excludedGroups>extended,slow,long</test.excludedGroups>
    <test.groups/>
    <!-- False runs the integrations on the older versions of their frameworks too. -->
    <test.skip_older>true</test.skip_older>
    <!-- False compiles and runs the tests of the modules in extensions/ and integrations/. -->
    <test.core_only>true</test.core_only>
    <!-- A "short" AOT cache takes seconds, and covers only the start of a node. A "full" one takes a minute or two. -->
    <aot.training>short</aot.training>
    <test.long_run>false</test.long_run>
    <!-- "concurrent" runs the classes of a module at the same time, as many as this. Classes that measure are isolated. -->
    <test.classes>same_thread</test.classes>
    <test.parallelism>2</test.parallelism>
    <!-- Integration tests often wait for processes. Long ones, some of which measure, run one by one. -->
    <it.parallelism>2</it.parallelism>
    <it.timeout>15 m</it.timeout>
    <!-- A test that takes longer hangs: it fails, with a thread dump. -->
    <test.timeout>5 m</test.timeout>
    <!--
      Error Prone: all its errors, and the warnings that find bugs in code like this. Each further check costs build time:
      with all warnings on, compiling takes twice as long, and most of them contradict how this code is meant to be
      (records carry byte arrays, enums hold functions, frequent exceptions are shared).
    -->
    <errorprone.args>
      -XepDisableAllWarnings -XepExcludedPaths:.*/generated-(test-)?sources/.*
      -Xep:AlmostJavadoc:WARN -Xep:CatchAndPrintStackTrace:WARN -Xep:DoubleCheckedLocking:WARN -Xep:EqualsGetClass:WARN
      -Xep:Finally:WARN -Xep:FutureReturnValueIgnored:WARN -Xep:InputStreamSlowMultibyteRead:WARN
      -Xep:IntFloatConversion:WARN -Xep:IntLongMath:WARN -Xep:InvalidInlineTag:WARN -Xep:InvalidParam:WARN
      -Xep:InvalidThrows:WARN -Xep:LongFloatConversion:WARN -Xep:MissingOverride:WARN -Xep:MissingSummary:WARN
      -Xep:ModifiedButNotUsed:WARN -Xep:MustBeClosedChecker:WARN -Xep:NarrowCalculation:WARN -Xep:ReferenceEquality:WARN
      -Xep:StreamResourceLeak:WARN -Xep:SynchronizeOnNonFinalField:WARN
      -Xep:UnsynchronizedOverridesSynchronized:WARN -Xep:UnusedMethod:WARN -Xep:UnusedVariable:WARN
      -Xep:WaitNotInLoop:WARN
    </errorprone.args>
    <!-- Set by -Plint. An argument cannot be empty, and the compiler ignores this one. -->
    <lint.main>-XDnoLint</lint.main>
    <lint.test>-XDnoLint</lint.test>
    <skipTests>false</skipTests>
    <skipITs>${skipTests}</skipITs>
    <test.argLine>--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow -XX:+UseSerialGC -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote</test.argLine>
    <!--
      The JIT compilers of the tests and of the servers that they start. Most of these JVMs end before optimized code
      has saved the processor time that it took to compile. The engine's tests and the long ones run with both compilers.
    -->
    <test.jit>-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m</test.jit>
    <!--
      For unit tests, except in long runs. Tests of memory limits fill a share of the heap, so a fixed heap makes them
      cost the same on every machine. Shallow inlining halves the work of the optimizing compiler.
    -->
    <test.jvm_limits>-Xmx2g -XX:MetaspaceSize=256m -XX:MaxInlineLevel=3 -XX:FreqInlineSize=70 ${test.first_heap}</test.jvm_limits>
    <!-- For the first tier. Later tiers measure memory. -->
    <test.first_heap>-Xms1g ${test.pages}</test.first_heap>
    <test.pages/>
    <!-- The launcher's tests of the first tier mostly load classes, anew in each JVM. Those of later tiers mostly wait. -->
    <test.launcher_forks>2</test.launcher_forks>
    <!-- For the servers of the first tier, which mostly start. Later tiers measure their memory. -->
    <it.server_options>-XX:-BytecodeVerificationRemote ${test.pages}</it.server_options>
  </properties>

  <!-- The only place of every version; the reason for each dependency is in docs/internals/dependencies.md. -->
  <dependencyManagement>
    <dependencies>
      <dependency><groupId>nokv</groupId><artifactId>nokv.spi</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.runtime</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.net</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.maps</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.redis</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.redis.json</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.redis.bloom</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.testkit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.conformance</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vfs</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.fault</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vfs.encrypted</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.vlog</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.engine.lsm</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.changes</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.tso</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.raftstore</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.protocol.resp</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.config</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.service</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.metrics</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.admin</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.standby</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.backup</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.backup.s3</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.launcher</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv.history</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv-embedded</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv-kafka-streams</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>nokv</groupId><artifactId>nokv-micrometer</artifactId><version>${project.version}</version></dependency>

      <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.1</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><version>${slf4j.version}</version></dependency>
      <dependency><groupId>party.iroiro.luajava</groupId><artifactId>luajava</artifactId><version>${luajava.version}</version></dependency>
      <dependency><groupId>party.iroiro.luajava</groupId><artifactId>lua51</artifactId><version>${luajava.version}</version></dependency>
      <dependency><groupId>party.iroiro.luajava</groupId><artifactId>lua51-platform</artifactId><version>${luajava.version}</version><classifier>natives-desktop</classifier></dependency>
      <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId><version>${metrics.version}</version></dependency>
      <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-jmx</artifactId><version>${metrics.version}</version></dependency>
      <dependency>
        <groupId>io.dropwizard.metrics</groupId><artifactId>metrics-graphite</artifactId><version>${metrics.version}</version>
        <exclusions><exclusion><groupId>com.rabbitmq</groupId><artifactId>amqp-client</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>io.airlift</groupId><artifactId>aircompressor-v3</artifactId><version>3.18</version></dependency>
      <dependency><groupId>com.dynatrace.hash4j</groupId><artifactId>hash4j</artifactId><version>0.32.0</version></dependency>
      <dependency><groupId>com.google.re2j</groupId><artifactId>re2j</artifactId><version>1.9</version></dependency>
      <dependency><groupId>com.typesafe</groupId><artifactId>config</artifactId><version>1.4.10</version></dependency>
      <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>4.7.7</version></dependency>
      <dependency><groupId>org.jline</groupId><artifactId>jline-reader</artifactId><version>${jline.version}</version></dependency>
      <dependency><groupId>org.jline</groupId><artifactId>jline-terminal-ffm</artifactId><version>${jline.version}</version></dependency>
      <dependency><groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>${netty.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.grpc</groupId><artifactId>grpc-bom</artifactId><version>${grpc.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>${protobuf.version}</version></dependency>

      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>${junit.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId><version>8.0.2</version></dependency>
      <dependency><groupId>io.lettuce</groupId><artifactId>lettuce-core</artifactId><version>7.9.0.RELEASE</version></dependency>
      <dependency><groupId>org.redisson</groupId><artifactId>redisson</artifactId><version>4.9.0</version></dependency>
      <dependency><groupId>org.springframework.data</groupId><artifactId>spring-data-redis</artifactId><version>4.2.1</version></dependency>
      <dependency><groupId>org.springframework.session</groupId><artifactId>spring-session-data-redis</artifactId><version>4.2.0</version></dependency>
      <dependency><groupId>com.moilioncircle</groupId><artifactId>redis-replicator</artifactId><version>3.11.0</version></dependency>
      <dependency><groupId>com.google.guava</groupId><artifactId>guava-testlib</artifactId><version>33.8.0-jre</version></dependency>
      <dependency><groupId>com.code-intelligence</groupId><artifactId>jazzer</artifactId><version>0.30.0</version></dependency>

      <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>11.14.0</version><classifier>linux64</classifier></dependency>
      <dependency><groupId>org.lmdbjava</groupId><artifactId>lmdbjava</artifactId><version>0.10.0</version></dependency>
      <dependency><groupId>com.h2database</groupId><artifactId>h2-mvstore</artifactId><version>2.6.260</version></dependency>
      <!-- 0.8.8 needs vertx-grpc 4.5.32, which Maven Central lacks. -->
      <dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId><version>0.8.7</version></dependency>
      <dependency><groupId>org.hdrhistogram</groupId><artifactId>HdrHistogram</artifactId><version>2.2.2</version></dependency>
      <dependency><groupId>org.openjdk.jmh</groupId><artifactId>jmh-core</artifactId><version>1.37</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><artifactId>maven-clean-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version></plugin>
        <plugin><artifactId>maven-install-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><artifactId>maven-deploy-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><artifactId>maven-site-plugin</artifactId><version>3.22.0</version></plugin>
        <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
        <plugin><groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version></plugin>
        <plugin><artifactId>maven-assembly-plugin</artifactId><version>3.8.0</version></plugin>
        <plugin><groupId>org.vafer</groupId><artifactId>jdeb</artifactId><version>1.15</version></plugin>
        <plugin><artifactId>maven-invoker-plugin</artifactId><version>3.11.0</version></plugin>
        <!-- Writes a POM that stands alone: without parent, variables and the dependencies of tests. -->
        <plugin>
          <groupId>org.codehaus.mojo</groupId><artifactId>flatten-maven-plugin</artifactId><version>1.10.2</version>
          <configuration><flattenMode>ossrh</flattenMode><outputDirectory>${project.build.directory}</outputDirectory></configuration>
          <executions><execution><id>published-pom</id><phase>process-resources</phase><goals><goal>flatten</goal></goals></execution></executions>
        </plugin>
        <plugin>
          <groupId>io.github.ascopes</groupId><artifactId>protobuf-maven-plugin</artifactId><version>5.1.14</version>
          <configuration>
            <protoc>${protobuf.generator.version}</protoc>
            <plugins>
              <plugin kind="binary-maven"><groupId>io.grpc</groupId><artifactId>protoc-gen-grpc-java</artifactId><version>${grpc.generator.version}</version><options>@generated=omit</options></plugin>
            </plugins>
          </configuration>
          <executions><execution><id>messages</id><goals><goal>generate</goal></goals></execution></executions>
        </plugin>
        <plugin>
          <groupId>net.revelc.code.formatter</groupId><artifactId>formatter-maven-plugin</artifactId><version>2.29.0</version>
          <configuration>
            <configFile>${maven.multiModuleProjectDirectory}/.mvn/java-format.xml</configFile>
            <lineEnding>LF</lineEnding>
            <skipCssFormatting>true</skipCssFormatting>
            <skipHtmlFormatting>true</skipHtmlFormatting>
            <skipJsFormatting>true</skipJsFormatting>
            <skipJsonFormatting>true</skipJsonFormatting>
            <skipXmlFormatting>true</skipXmlFormatting>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
          <configuration>
            <parameters>true</parameters>
            <showWarnings>true</showWarnings>
            <failOnWarning>true</failOnWarning>
            <!-- "-requires-automatic": Netty, gRPC and others are automatic modules; "-processing": no processor claims our annotations. -->
            <compilerArgs>
              <arg>-Xlint:all,-requires-automatic,-requires-transitive-automatic,-processing,-classfile,-exports,-module,-preview,-missing-explicit-ctor</arg>
              <arg>-XDcompilePolicy=simple</arg>
              <arg>--should-stop=ifError=FLOW</arg>
              <!-- A string is concatenated without a class made at run time, which would delay the first use of each line. -->
              <arg>-XDstringConcat=inline</arg>
              <arg>${lint.main}</arg>
            </compilerArgs>
          </configuration>
          <executions>
            <execution>
              <id>default-testCompile</id>
              <configuration>
                <!-- As they run, on the class path: a module's tests may use what the module itself must not require. -->
                <useModulePath>false</useModulePath>
                <compilerArgs combine.self="override">
                  <arg>-Xlint:all,-requires-automatic,-requires-transitive-automatic,-processing,-classfile,-exports,-module,-serial,-preview,-missing-explicit-ctor</arg>
                  <arg>-XDcompilePolicy=simple</arg>
                  <arg>--should-stop=ifError=FLOW</arg>
                  <arg>-XDstringConcat=inline</arg>
                  <arg>${lint.test}</arg>
                </compilerArgs>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <!-- Unit tests run on the class path; the module path is tested by starting the real distribution (nokv.launcher). -->
            <useModulePath>false</useModulePath>
            <argLine>${test.jit} ${test.jvm_limits} -Dnokv.long_run=${test.long_run} ${test.argLine}</argLine>
            <excludedGroups>${test.excludedGroups}</excludedGroups>
            <groups>${test.groups}</groups>
            <trimStackTrace>false</trimStackTrace>
            <!-- Simulations need no real time: classes annotated as concurrent use a second processor. -->
            <properties>
              <configurationParameters>
                junit.jupiter.execution.parallel.enabled = true
                junit.jupiter.execution.parallel.config.strategy = fixed
                junit.jupiter.execution.parallel.config.fixed.parallelism = ${test.parallelism}
                junit.jupiter.execution.parallel.mode.classes.default = ${test.classes}
                junit.jupiter.execution.timeout.default = ${test.timeout}
                junit.jupiter.execution.timeout.thread.mode.default = SEPARATE_THREAD
                junit.jupiter.execution.timeout.threaddump.enabled = true
              </configurationParameters>
            </properties>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-failsafe-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <useModulePath>false</useModulePath>
            <argLine>${test.jit} -Dnokv.long_run=${test.long_run} ${test.argLine}</argLine>
            <excludedGroups>${test.excludedGroups}</excludedGroups>
            <groups>${test.groups}</groups>
            <trimStackTrace>false</trimStackTrace>
            <properties>
              <configurationParameters>
                junit.jupiter.execution.parallel.enabled = true
                junit.jupiter.execution.parallel.mode.classes.default = concurrent
                junit.jupiter.execution.parallel.config.strategy = fixed
                junit.jupiter.execution.parallel.config.fixed.parallelism = ${it.parallelism}
                junit.jupiter.execution.timeout.default = ${it.timeout}
                junit.jupiter.execution.timeout.thread.mode.default = SEPARATE_THREAD
                junit.jupiter.execution.timeout.threaddump.enabled = true
              </configurationParameters>
            </properties>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <!-- A plain clean also reaches the modules of profiles. -->
      <plugin>
        <artifactId>maven-clean-plugin</artifactId><inherited>false</inherited>
        <configuration>
          <filesets>
            <fileset>
              <directory>${project.basedir}</directory>
              <includes><include>integrations/*/target/</include><include>packaging/target/</include></includes>
            </fileset>
          </filesets>
        </configuration>
      </plugin>
      <!-- First, because the others fail on an older Java with messages that do not say so. -->
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version>
        <executions>
          <execution>
            <id>tool-versions</id><phase>validate</phase><goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <requireJavaVersion>
                  <version>${maven.compiler.release}</version>
                  <message>NoKV is built with a JDK ${maven.compiler.release} or newer, but Maven runs on Java ${java.version} (${java.home}). Set JAVA_HOME to a newer one.</message>
                </requireJavaVersion>
                <requireMavenVersion>
                  <version>3.10</version>
                  <message>NoKV is built with Maven 3.10 or newer, but this is Maven ${maven.version}. Install a newer one.</message>
                </requireMavenVersion>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Huge pages save a tenth of the processor time in a virtual machine. Only JVMs for Linux know the option. -->
    <profile>
      <id>huge-pages</id>
      <activation><file><exists>/sys/kernel/mm/transparent_hugepage/enabled</exists></file></activation>
      <properties><test.pages>-XX:+UseTransparentHugePages -Xlog:pagesize=off</test.pages></properties>
    </profile>
    <!-- Long tests get more time, and the processor for themselves. The others take all their seeds and sizes. -->
    <profile>
      <id>long-tests</id>
      <activation><property><name>test.excludedGroups</name><value>none</value></property></activation>
      <properties>
        <test.timeout>5 h</test.timeout><it.timeout>5 h</it.timeout><it.parallelism>1</it.parallelism>
        <test.jit>-XX:TieredStopAtLevel=4</test.jit><test.jvm_limits/><test.long_run>true</test.long_run>
        <test.skip_older>false</test.skip_older><aot.training>full</aot.training>
        <test.core_only>false</test.core_only><it.server_options/>
        <test.launcher_forks>4</test.launcher_forks>
      </properties>
    </profile>
    <!-- -Dtest=NAME also finds the tests of extensions, and classes with the tag "extended". Other modules lack it. -->
    <profile>
      <id>named-tests</id>
      <activation><property><name>test</name></property></activation>
      <properties>
        <test.excludedGroups>slow,long</test.excludedGroups><test.core_only>false</test.core_only>
        <it.server_options/><test.first_heap/>
        <test.launcher_forks>4</test.launcher_forks>
        <surefire.failIfNoSpecifiedTests>false</surefire.failIfNoSpecifiedTests>
      </properties>
    </profile>
    <!-- -Dit.test=NAME does the same for an integration test, and runs no unit tests. -->
    <profile>
      <id>named-integration-tests</id>
      <activation><property><name>it.test</name></property></activation>
      <properties>
        <test.excludedGroups>slow,long</test.excludedGroups><it.server_options/>
        <test>none</test><surefire.failIfNoSpecifiedTests>false</surefire.failIfNoSpecifiedTests>
      </properties>
    </profile>
    <!-- Adds the tags "extended" and "slow", and the tests of extensions, integrations and packages; .ci/run asks for it. -->
    <profile>
      <id>slow</id>
      <modules>
        <module>integrations/kafka-streams</module>
        <module>integrations/micrometer</module>
        <module>integrations/spring-boot</module>
        <module>packaging</module>
      </modules>
      <properties>
        <test.excludedGroups>long</test.excludedGroups><test.skip_older>false</test.skip_older>
        <test.core_only>false</test.core_only>
        <aot.training>full</aot.training><it.server_options/><test.first_heap/>
        <test.launcher_forks>4</test.launcher_forks>
      </properties>
    </profile>
    <!-- .ci/all tests one module at a time, which it marks with this file. Those that it needs are only built. -->
    <profile>
      <id>not-under-test</id>
      <activation>
        <property><name>test.only_marked</name></property>
        <file><missing>${basedir}/target/under-test</missing></file>
      </activation>
      <properties>
        <skipTests>true</skipTests><maven.test.skip>true</maven.test.skip>
        <test.core_only>true</test.core_only>
      </properties>
    </profile>
    <!-- A build without tests is for a package, an image or a benchmark. -->
    <profile>
      <id>no-tests</id>
      <activation><property><name>skipTests</name></property></activation>
      <modules>
        <module>integrations/kafka-streams</module>
        <module>integrations/micrometer</module>
        <module>integrations/spring-boot</module>
        <module>packaging</module>
      </modules>
      <properties><aot.training>full</aot.training></properties>
    </profile>
    <!-- Builds only what serving needs, for ./nokv-launcher: no tests, and no warning is an error. -->
    <profile>
      <id>unchecked</id>
      <properties>
        <skipTests>true</skipTests><maven.test.skip>true</maven.test.skip>
      </properties>
      <build>
        <pluginManagement>
          <plugins>
            <plugin>
              <artifactId>maven-compiler-plugin</artifactId>
              <configuration><failOnWarning>false</failOnWarning></configuration>
            </plugin>
          </plugins>
        </pluginManagement>
      </build>
    </profile>
    <!-- Error Prone, NullAway and the check of the format. They take longer than compiling, so only .ci/run asks for them. -->
    <profile>
      <id>lint</id>
      <properties>
        <!-- File names and formats must not depend on the locale or its character set, so the product names both. -->
        <lint.main>-Xplugin:ErrorProne ${errorprone.args} -Xep:DefaultLocale:WARN -Xep:StringCaseLocaleUsage:WARN -Xep:DefaultCharset:WARN -Xep:NullAway:ERROR -XepOpt:NullAway:AnnotatedPackages=nokv -XepOpt:NullAway:JSpecifyMode=false -XepOpt:NullAway:HandleTestAssertionLibraries=true</lint.main>
        <!-- Tests pass null on purpose. -->
        <lint.test>-Xplugin:ErrorProne ${errorprone.args} -Xep:NullAway:OFF</lint.test>
      </properties>
      <build>
        <pluginManagement>
          <plugins>
            <plugin>
              <artifactId>maven-compiler-plugin</artifactId>
              <configuration>
                <annotationProcessorPaths>
                  <path><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>2.54.0</version></path>
                  <path><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>0.14.4</version></path>
                </annotationProcessorPaths>
              </configuration>
            </plugin>
          </plugins>
        </pluginManagement>
        <plugins>
          <plugin>
            <groupId>net.revelc.code.formatter</groupId><artifactId>formatter-maven-plugin</artifactId>
            <executions><execution><phase>validate</phase><goals><goal>validate</goal></goals></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- Formats the code: mvn -q validate -Pformat,slow,bench,clients -->
    <profile>
      <id>format</id>
      <build>
        <plugins>
          <plugin>
            <groupId>net.revelc.code.formatter</groupId><artifactId>formatter-maven-plugin</artifactId>
            <executions><execution><phase>validate</phase><goals><goal>format</goal></goals></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- Adds what a public repository demands, and deploys to target/release; see docs/internals/releasing.md. -->
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin><groupId>org.codehaus.mojo</groupId><artifactId>flatten-maven-plugin</artifactId></plugin>
          <plugin>
            <artifactId>maven-source-plugin</artifactId><version>3.5.0</version>
            <configuration><skipSource>${release.skip}</skipSource></configuration>
            <executions><execution><id>sources</id><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId><version>3.12.0</version>
            <configuration>
              <skip>${release.skip}</skip><doclint>all,-missing</doclint><quiet>true</quiet>
              <notimestamp>true</notimestamp><locale>en</locale><detectOfflineLinks>false</detectOfflineLinks>
            </configuration>
            <executions><execution><id>javadoc</id><goals><goal>jar</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.cyclonedx</groupId><artifactId>cyclonedx-maven-plugin</artifactId><version>2.9.3</version>
            <configuration>
              <skip>${release.skip}</skip><skipNotDeployed>false</skipNotDeployed>
              <outputFormat>json</outputFormat><includeProvidedScope>false</includeProvidedScope>
            </configuration>
            <executions><execution><id>bill-of-materials</id><phase>package</phase><goals><goal>makeBom</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-gpg-plugin</artifactId><version>3.2.8</version>
            <configuration><skip>${release.unsigned}</skip><signer>bc</signer><useAgent>false</useAgent></configuration>
            <executions><execution><id>signatures</id><goals><goal>sign</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-deploy-plugin</artifactId>
            <configuration>
              <skip>${release.skip}</skip>
              <altDeploymentRepository>release::file://${release.directory}</altDeploymentRepository>
            </configuration>
            <!-- No published POM refers to this parent. -->
            <executions><execution><id>default-deploy</id><inherited>false</inherited><phase>none</phase></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- A release is signed if a key is given. -->
    <profile>
      <id>sign</id>
      <activation><property><name>env.MAVEN_GPG_KEY</name></property></activation>
      <properties><release.unsigned>${release.skip}</release.unsigned></properties>
    </profile>
    <!-- Nothing in the product needs it, and it has large libraries: ./nokv-bench and .ci/run ask for it. -->
    <profile>
      <id>bench</id>
      <modules><module>bench</module></modules>
    </profile>
    <!-- Tests of frameworks with large libraries; .ci/run asks for it. -->
    <profile>
      <id>clients</id>
      <modules><module>testing/clients</module></modules>
    </profile>
  </profiles>
</project>
