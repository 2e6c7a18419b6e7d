# Cases for `promtool test rules`. Each case lists all alerts that fire; the instances b and c are healthy.
rule_files: [../../../docs/deploy/alerts.yaml]

tests:
  - name: no targets
    interval: 1m
    input_series:
      - series: 'up{job="other"}'
        values: 1+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshNotScraped"}', value: 1 }

  - name: one node is down, and another restarts
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="a"}'
        values: 0+0x10
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x9 0
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshNodeDown", instance="a"}', value: 1 }

  - name: all nodes are down
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="a"}'
        values: 0+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshNodeDown", instance="a"}', value: 1 }
          - { labels: '{alertname="SlotmeshAllNodesDown"}', value: 1 }

  - name: the cluster is down
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_cluster_state{job="slotmesh", instance="a"}'
        values: 0+0x10
      - series: 'redis_cluster_state{job="slotmesh", instance="b"}'
        values: 1+0x9 0
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshClusterDown", instance="a"}', value: 1 }

  - name: restarts
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_uptime_in_seconds{job="slotmesh", instance="a"}'
        values: 90 5 65 4 64 3+60x5
      - series: 'redis_uptime_in_seconds{job="slotmesh", instance="b"}'
        values: 90 5 65 4+60x7
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshNodeRestarting", instance="a"}', value: 1 }

  - name: no replica of a master with keys, of a replica and of an empty master
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_connected_slaves{job="slotmesh", instance="a"}'
        values: 0+0x10
      - series: 'redis_connected_slaves{job="slotmesh", instance="b"}'
        values: 0+0x10
      - series: 'redis_connected_slaves{job="slotmesh", instance="c"}'
        values: 0+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="a", role="master"}'
        values: 1+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="b", role="slave"}'
        values: 1+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="c", role="master"}'
        values: 1+0x10
      - series: 'redis_db_keys{job="slotmesh", instance="a", db="db0"}'
        values: 5+0x10
      - series: 'redis_db_keys{job="slotmesh", instance="b", db="db0"}'
        values: 5+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshMasterWithoutReplica", instance="a"}', value: 1 }

  - name: replication
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_master_link_up{job="slotmesh", instance="a"}'
        values: 0+0x10
      - series: 'redis_master_link_up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_connected_slave_lag_seconds{job="slotmesh", instance="a", slave_state="online"}'
        values: 11+0x10
      - series: 'redis_connected_slave_lag_seconds{job="slotmesh", instance="b", slave_state="send_bulk"}'
        values: 60+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshReplicaDisconnected", instance="a"}', value: 1 }
          - { labels: '{alertname="SlotmeshReplicaLagging", instance="a"}', value: 1 }

  - name: near maxmemory, without maxmemory, and with eviction
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_allocator_allocated_bytes{job="slotmesh", instance="a"}'
        values: 86+0x10
      - series: 'redis_allocator_allocated_bytes{job="slotmesh", instance="b"}'
        values: 86+0x10
      - series: 'redis_allocator_allocated_bytes{job="slotmesh", instance="c"}'
        values: 86+0x10
      - series: 'redis_memory_max_bytes{job="slotmesh", instance="a"}'
        values: 100+0x10
      - series: 'redis_memory_max_bytes{job="slotmesh", instance="b"}'
        values: 0+0x10
      - series: 'redis_memory_max_bytes{job="slotmesh", instance="c"}'
        values: 100+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="a", maxmemory_policy="noeviction"}'
        values: 1+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="b", maxmemory_policy="noeviction"}'
        values: 1+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="c", maxmemory_policy="allkeys-lru"}'
        values: 1+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshMemoryLow", instance="a"}', value: 1 }

  - name: near the ceiling
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_memory_headroom_bytes{job="slotmesh", instance="a"}'
        values: 14+0x10
      - series: 'redis_memory_headroom_bytes{job="slotmesh", instance="b"}'
        values: 16+0x10
      - series: 'redis_memory_ceiling_bytes{job="slotmesh", instance="a"}'
        values: 100+0x10
      - series: 'redis_memory_ceiling_bytes{job="slotmesh", instance="b"}'
        values: 100+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="a", maxmemory_policy="noeviction"}'
        values: 1+0x10
      - series: 'redis_instance_info{job="slotmesh", instance="b", maxmemory_policy="noeviction"}'
        values: 1+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshMemoryLow", instance="a"}', value: 1 }

  - name: error replies
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_errors_total{job="slotmesh", instance="a", err="OOM"}'
        values: 0+9x10
      - series: 'redis_errors_total{job="slotmesh", instance="b", err="MOVED"}'
        values: 0+9x10
      - series: 'redis_errors_total{job="slotmesh", instance="c", err="OOM"}'
        values: 9+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshWritesRejected", instance="a"}', value: 1 }

  - name: persistence
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_aof_last_write_status{job="slotmesh", instance="a"}'
        values: 1+0x10
      - series: 'redis_rdb_last_bgsave_status{job="slotmesh", instance="a"}'
        values: 0+0x10
      - series: 'redis_aof_last_write_status{job="slotmesh", instance="b"}'
        values: 1+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshPersistenceFailing", instance="a"}', value: 1 }

  - name: connections
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_connected_clients{job="slotmesh", instance="a"}'
        values: 91+0x10
      - series: 'redis_connected_clients{job="slotmesh", instance="b"}'
        values: 90+0x10
      - series: 'redis_max_clients{job="slotmesh", instance="a"}'
        values: 100+0x10
      - series: 'redis_max_clients{job="slotmesh", instance="b"}'
        values: 100+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshConnectionsHigh", instance="a"}', value: 1 }

  - name: certificates
    interval: 1m
    input_series:
      - series: 'up{job="slotmesh", instance="b"}'
        values: 1+0x10
      - series: 'redis_tls_server_cert_expires_in_days{job="slotmesh", instance="a"}'
        values: 90+0x10
      - series: 'redis_tls_ca_cert_expires_in_days{job="slotmesh", instance="a"}'
        values: 13+0x10
      - series: 'redis_tls_server_cert_expires_in_days{job="slotmesh", instance="b"}'
        values: 14+0x10
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SlotmeshCertificateExpiring", instance="a"}', value: 1 }
