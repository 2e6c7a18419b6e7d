// The subcommands that belong to no other group.
import { type Command, USAGE_ERROR } from "./model.ts";

export const TOOL_COMMANDS = {
  init: {
    summary: "write the certificates, secrets, users and configuration of a cluster, one folder per host",
    synopsis: "directory [--hosts a,b,c] [--kubernetes namespace] [--app name=database] [--renew]",
    flags: {
      hosts: {
        value: "list",
        about: "hosts to add, as in a,10.0.0.12,c:7100; a=IP or a=IP+IP sets the addresses of a certificate",
      },
      port: { value: "port", about: "first port of the hosts that are listed without one (default: 7000)" },
      names: {
        value: "list",
        about: "further names or IP addresses for all certificates, such as a load balancer's",
      },
      kubernetes: { value: "namespace", about: "write the Secret of kubernetes.yaml for this namespace" },
      "dns-domain": { value: "name", about: "DNS domain of the Kubernetes cluster (default: cluster.local)" },
      app: {
        value: "list",
        about: "users to add, each confined to one pinned database, as in shop=1,blog=2",
      },
      renew: { about: "issue new certificates for all hosts, with the same keys and CA" },
      days: { value: "count", about: "days for which the hosts' new certificates are valid (default: 730)" },
    },
    exits: {
      0: "the files are complete",
      1: "an argument or a file is invalid, or a file cannot be written",
    },
  },
  chaos: {
    summary: "inject node and network faults into a running `slotmesh cluster`",
    synopsis: "<fault> <port>... | heal | --for <seconds>",
    words: {
      kill: "kill the nodes on the given ports, like kill -9; they stay down until restarted: kill 8001 8002",
      stop: "shut nodes down gracefully, like SHUTDOWN; they stay down until restarted",
      restart: "restart nodes, which keep their keys",
      pause: "pause nodes, like SIGSTOP: connections stay open, but nothing is answered",
      resume: "resume paused nodes",
      failover: "promote a replica to master without losing writes",
      partition:
        "split the network into groups; unlisted nodes form one more group: partition 8001,8004 8002",
      delay: "delay traffic between nodes: delay <from> <to> <milliseconds>, where 'all' means every node",
      drop: "simulate packet loss between nodes; lost data is retransmitted and arrives late: drop 0.01",
      heal: "undo all faults and wait until the cluster is healthy",
    },
    flags: {
      "lose-data": {
        about: "with restart: delete the node's data files; a master also empties its replicas",
      },
      "keep-data": { about: "with restart: keep the keys, which is the default" },
      for: {
        value: "seconds",
        about: "inject random faults for this long, healing each one before the next",
      },
      seed: { value: "number", about: "with --for: repeat the faults of the run that printed this seed" },
      port: {
        value: "port",
        about: "first port of the target cluster; required if several clusters are running",
      },
    },
    exits: { 0: "success", 1: "the fault could not be injected, or the cluster did not recover" },
  },
  "check-config": {
    summary: "validate a configuration without starting a node",
    synopsis: "redis.conf|sentinel.conf|proxy.yml [--directive value ...]",
    takesDirectives: true,
    exits: { 0: "the configuration is valid", 1: "the configuration is invalid" },
  },
  completion: {
    summary: "print a shell completion script",
    synopsis: "bash|zsh|fish",
    words: {
      bash: "load with: source <(slotmesh completion bash)",
      zsh: "load after compinit with: source <(slotmesh completion zsh)",
      fish: "load with: slotmesh completion fish | source",
    },
    exits: { 0: "success", [USAGE_ERROR]: "unknown shell" },
  },
} as const satisfies Record<string, Command>;
