# Three Sentinel-monitored shards behind one port. To start them on this machine, run
# `bun run cluster --sentinels 3 --masters 3 --replicas 1 --port 6379`.
shop:
  listen: 127.0.0.1:22121
  hash_tag: "{}"
  stats_port: 22222
  sentinels:
    - 127.0.0.1:26379
    - 127.0.0.1:26380
    - 127.0.0.1:26381
  servers:
    - mymaster
    - mymaster2
    - mymaster3
