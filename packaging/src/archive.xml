<?xml version="1.0" encoding="UTF-8"?>
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 https://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <id>archive</id>
  <formats><format>tar.gz</format></formats>
  <fileSets>
    <!-- Without the AOT cache, which fits only the directory of the build: bin/make-aot-cache creates a new one. -->
    <fileSet>
      <directory>${distribution}</directory><outputDirectory>/</outputDirectory>
      <excludes><exclude>nokv.aot*</exclude><exclude>bin/**</exclude></excludes>
    </fileSet>
    <fileSet><directory>${distribution}/bin</directory><outputDirectory>/bin</outputDirectory><fileMode>0755</fileMode></fileSet>
    <!-- The manual, and the examples and the chart that it refers to. -->
    <fileSet>
      <directory>${project.basedir}/..</directory><outputDirectory>/</outputDirectory>
      <includes><include>README.md</include><include>CHANGELOG.md</include><include>CONTRIBUTING.md</include><include>docs/**</include><include>examples/**</include><include>packaging/helm/**</include></includes>
      <excludes><exclude>**/target/**</exclude><exclude>**/nokv-data/**</exclude></excludes>
    </fileSet>
  </fileSets>
</assembly>
