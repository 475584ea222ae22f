<!-- PostgreSQL's JDBC driver and a pool, fetched by ../install.sh. Nothing is built with maven: java runs Report.java against these jars. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.korvet.test</groupId>
  <artifactId>postgres-clients</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <build.dir>target</build.dir>
  </properties>
  <build>
    <directory>${build.dir}</directory>
  </build>
  <dependencies>
    <dependency>
      <groupId>org.postgresql</groupId>
      <artifactId>postgresql</artifactId>
      <version>42.7.15</version>
    </dependency>
    <dependency>
      <groupId>com.zaxxer</groupId>
      <artifactId>HikariCP</artifactId>
      <version>7.1.0</version>
    </dependency>
  </dependencies>
</project>
