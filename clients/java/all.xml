<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <!-- "mvn -f all.xml install" builds and installs both libraries. -->
  <groupId>xcron</groupId>
  <artifactId>xcron-all</artifactId>
  <version>0.13.0</version>
  <packaging>pom</packaging>

  <modules>
    <module>pom.xml</module>
    <module>spring</module>
  </modules>
</project>
