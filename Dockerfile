# One node of xcron. The image has the native binary, CA certificates, time zones and OpenSSL, but no shell.
#   docker build -t xcron .
#   docker run -p 127.0.0.1:8000:8000 -e XCRON_AUTH__TRUSTED_NETWORKS=gateway -v xcron:/var/lib/xcron xcron
#   docker exec CONTAINER xcron status
FROM mcr.microsoft.com/dotnet/sdk:10.0-noble AS build
RUN apt-get update && apt-get install -y --no-install-recommends clang llvm libsqlite3-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
RUN bash build.sh --aot && bash .ci/notices && install -d -m 700 /data \
    && install -D xcron_server /out/xcron_server && ln -s xcron_server /out/xcron

FROM mcr.microsoft.com/dotnet/runtime-deps:10.0-noble-chiseled-extra
COPY --from=build /out/ /usr/bin/
COPY --from=build /source/LICENSE /source/artifacts/THIRD-PARTY-NOTICES.txt /usr/share/doc/xcron/
COPY --from=build --chown=$APP_UID:$APP_UID /data /var/lib/xcron
# For the file of "xcron init", which has [backup] to = "backups/xcron".
COPY --from=build --chown=$APP_UID:$APP_UID /data /backups
ENV XCRON_RAFT_DIR=/var/lib/xcron
USER $APP_UID
VOLUME /var/lib/xcron
# The ports: API and console, other nodes, metrics and health checks.
EXPOSE 8000 8899 9910
# Not --check-ready: Swarm hides a container from its peers until it is healthy, so a cluster could never form.
HEALTHCHECK --interval=10s --timeout=5s --start-period=1m CMD ["/usr/bin/xcron_server", "--check-live"]
ENTRYPOINT ["/usr/bin/xcron_server"]
