# Prometheus alert rules for slotmesh. They expect a job named `slotmesh` that scrapes every node's `metrics-port`.
# See docs/operators/deploy.md.
groups:
  - name: slotmesh
    rules:
      - alert: SlotmeshNotScraped
        expr: absent(up{job="slotmesh"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The job slotmesh has no targets, so no other slotmesh alert can fire.

      - alert: SlotmeshNodeDown
        expr: up{job="slotmesh"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer. See the runbook for a lost host."

      - alert: SlotmeshAllNodesDown
        expr: max by (job) (up{job="slotmesh"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node answers.

      - alert: SlotmeshClusterDown
        expr: redis_cluster_state{job="slotmesh"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} replies CLUSTERDOWN. slotmesh doctor names the nodes that must return."

      - alert: SlotmeshNodeRestarting
        expr: resets(redis_uptime_in_seconds{job="slotmesh"}[30m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} restarted at least three times in 30 minutes. Read its log."

      - alert: SlotmeshMasterWithoutReplica
        expr: >-
          redis_connected_slaves{job="slotmesh"} == 0
          and on (instance) redis_instance_info{job="slotmesh", role="master"}
          and on (instance) redis_db_keys{job="slotmesh"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has the only running copy of its keys. Run slotmesh doctor."

      - alert: SlotmeshReplicaDisconnected
        expr: redis_master_link_up{job="slotmesh"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not in sync with its master. Read its log."

      - alert: SlotmeshReplicaLagging
        expr: redis_connected_slave_lag_seconds{job="slotmesh", slave_state="online"} > 10
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A replica of {{ $labels.instance }} has not acknowledged for more than 10 seconds."

      # A node is limited by maxmemory and by its ceiling. A node that evicts keys is meant to be full.
      - alert: SlotmeshMemoryLow
        expr: >-
          (
          redis_allocator_allocated_bytes{job="slotmesh"} / (redis_memory_max_bytes{job="slotmesh"} > 0) > 0.85
          or redis_memory_headroom_bytes{job="slotmesh"} / redis_memory_ceiling_bytes{job="slotmesh"} < 0.15
          )
          and on (instance) redis_instance_info{job="slotmesh", maxmemory_policy="noeviction"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has less than 15% of its memory left. See the runbook for a full node."

      - alert: SlotmeshWritesRejected
        expr: rate(redis_errors_total{job="slotmesh", err=~"OOM|NOREPLICAS|MISCONF"}[2m]) > 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects writes with {{ $labels.err }}."

      - alert: SlotmeshPersistenceFailing
        expr: >-
          redis_aof_last_write_status{job="slotmesh"} == 0
          or redis_aof_last_bgrewrite_status{job="slotmesh"} == 0
          or redis_rdb_last_bgsave_status{job="slotmesh"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its files. Correct the logged disk error before any restart."

      - alert: SlotmeshConnectionsHigh
        expr: redis_connected_clients{job="slotmesh"} / redis_max_clients{job="slotmesh"} > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 90% of maxclients."

      - alert: SlotmeshCertificateExpiring
        expr: >-
          redis_tls_server_cert_expires_in_days{job="slotmesh"} < 14
          or redis_tls_client_cert_expires_in_days{job="slotmesh"} < 14
          or redis_tls_ca_cert_expires_in_days{job="slotmesh"} < 14
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value }} days."
