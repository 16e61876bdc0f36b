<!-- For .ci/publish. Maven takes the token of Maven Central from the environment. -->
<settings>
  <servers>
    <server>
      <id>central</id>
      <username>${env.CENTRAL_USER}</username>
      <password>${env.CENTRAL_TOKEN}</password>
    </server>
  </servers>
</settings>
