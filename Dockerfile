# The slotmesh image: `docker build -t slotmesh .`. See docs/operators/deploy.md.
FROM oven/bun:1.5.0 AS build
WORKDIR /slotmesh
COPY . .
RUN mkdir /out && bun run build:exe /out/slotmesh

FROM debian:stable-slim
# curl runs the health check of the Compose file, and the runbooks use redis-cli.
RUN apt-get update \
  && apt-get install -y --no-install-recommends curl redis-tools \
  && rm -rf /var/lib/apt/lists/* \
  && groupadd --gid 10001 slotmesh \
  && useradd --uid 10001 --gid 10001 --home-dir /data --no-create-home slotmesh \
  && install -d -o slotmesh -g slotmesh /data
COPY --from=build /out/slotmesh /usr/local/bin/slotmesh
COPY --from=build /slotmesh/LICENSE /out/THIRD-PARTY-NOTICES.txt /usr/share/doc/slotmesh/
# Kubernetes can verify runAsNonRoot only for a numeric user.
USER 10001:10001
WORKDIR /data
VOLUME /data
ENTRYPOINT ["slotmesh"]
CMD ["--help"]
