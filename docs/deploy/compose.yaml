# Three slotmesh hosts on one container engine, for development and staging. See docs/operators/deploy.md.
# Set SLOTMESH_PASSWORD and SLOTMESH_BUS_SECRET, then run `docker compose up --wait`.
name: slotmesh

x-host: &host
  image: slotmesh
  pull_policy: never
  restart: unless-stopped
  # Time to fail the masters over and to flush the data.
  stop_grace_period: 2m
  # The host divides this limit among its nodes.
  mem_limit: 2g
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  configs:
    - source: slotmesh
      target: /etc/slotmesh/slotmesh.conf
  healthcheck:
    test: [CMD-SHELL, "curl --silent --fail-with-body http://$$(hostname):8080/ready"]
    interval: 5s
    timeout: 3s
    start_period: 10m

services:
  host-1:
    <<: *host
    hostname: host-1
    command: >-
      host /etc/slotmesh/slotmesh.conf --dir /data --bind host-1 --port 7000
      --peers host-1:7000,host-2:7000,host-3:7000 --nodes 2 --replicas 1 --proxy-port 6379 --http-port 8080
    volumes: ["host-1:/data"]
    ports: ["127.0.0.1:6379:6379"]
  host-2:
    <<: *host
    hostname: host-2
    command: >-
      host /etc/slotmesh/slotmesh.conf --dir /data --bind host-2 --port 7000
      --peers host-1:7000,host-2:7000,host-3:7000 --nodes 2 --replicas 1 --proxy-port 6379 --http-port 8080
    volumes: ["host-2:/data"]
    ports: ["127.0.0.1:6380:6379"]
  host-3:
    <<: *host
    hostname: host-3
    command: >-
      host /etc/slotmesh/slotmesh.conf --dir /data --bind host-3 --port 7000
      --peers host-1:7000,host-2:7000,host-3:7000 --nodes 2 --replicas 1 --proxy-port 6379 --http-port 8080
    volumes: ["host-3:/data"]
    ports: ["127.0.0.1:6381:6379"]

configs:
  slotmesh:
    content: |
      requirepass ${SLOTMESH_PASSWORD:?set it to the output of openssl rand -hex 32}
      masterauth ${SLOTMESH_PASSWORD}
      cluster-bus-secret ${SLOTMESH_BUS_SECRET:?set it to the output of openssl rand -hex 32}
      metrics-port 9121

volumes:
  host-1:
  host-2:
  host-3:
