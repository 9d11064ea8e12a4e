# NoKV in a container: docker compose up (docker-compose.yml), or docker build -t nokv . and, with a password in the
# variable, docker run -e NOKV_RESP_REQUIREPASS -p 127.0.0.1:6380:6380 -v nokv:/data nokv
FROM maven:3.10-eclipse-temurin-25 AS build
WORKDIR /nokv
COPY . .
RUN --mount=type=cache,target=/root/.m2 mvn -q -B -ntp -pl nokv.launcher -am -DskipTests package

# The JDK of the build, and both at the same path as there, because the AOT cache fits no other.
FROM ubuntu:24.04
ENV JAVA_HOME=/opt/java/openjdk LANG=C.UTF-8
# For the scripts of the Helm chart, and for commands in a running container.
ENV PATH=/nokv/nokv.launcher/target/nokv/bin:$PATH
COPY --from=build /opt/java/openjdk /opt/java/openjdk
COPY --from=build /nokv/nokv.launcher/target/nokv /nokv/nokv.launcher/target/nokv
# Existing volumes belong to 999. Kubernetes can check runAsNonRoot only if USER is a number.
RUN useradd --system --uid 999 --home-dir /data nokv && mkdir /data && chown nokv:nokv /data
USER 999
WORKDIR /data
VOLUME /data
ENTRYPOINT ["/nokv/nokv.launcher/target/nokv/bin/nokv-launcher"]
CMD ["serve", "--workdir", "/data", "-Dresp.listen_addr=0.0.0.0:6380"]
