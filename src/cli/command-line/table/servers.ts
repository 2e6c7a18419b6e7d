// The subcommands that run servers.
import { type Command } from "./model.ts";
import { CONNECTION_FLAGS, SERVER_EXITS } from "./shared.ts";

export const SERVER_COMMANDS = {
  server: {
    summary: "run a single node, in cluster mode unless you pass --cluster-enabled no",
    synopsis: "[redis.conf] [--directive value ...]",
    takesDirectives: true,
    commonDirectives: [
      "port",
      "dir",
      "bind",
      "requirepass",
      "maxmemory",
      "appendonly",
      "replicaof",
      "daemonize",
    ],
    exits: SERVER_EXITS,
  },
  cluster: {
    summary: "run a local cluster, one process per node, until Ctrl-C",
    synopsis: "[redis.conf] [--masters 3] [--replicas 1] [--port 8001] [--directive value ...]",
    flags: {
      masters: { value: "count", about: "number of masters (default: 3, or 1 with --sentinels)" },
      replicas: { value: "count", about: "number of replicas per master (default: 1)" },
      port: {
        value: "port",
        about: "first of the nodes' consecutive ports (default: 8001, or 6379 with --sentinels)",
      },
      dir: {
        value: "path",
        about: "keep the nodes' files here for the next start (default: a temporary directory)",
      },
      sentinels: {
        value: "count",
        about: "disable cluster mode and monitor the masters with this many sentinels",
      },
      "sentinel-port": { value: "port", about: "port of the first sentinel (default: --port + 20000)" },
      tls: { about: "use only TLS, with a throwaway CA and certificates unless tls-cert-file is set" },
      "proxy-port": { value: "port", about: "also serve clients without cluster support on this port" },
      dashboard: { about: "serve the dashboard on loopback, and print its URL" },
      rest: { about: "serve Upstash's HTTP API on loopback, and print its URL and a random token" },
      "rest-port": { value: "port", about: "with --rest: port of the HTTP API (default: a free port)" },
      "rest-token-file": { value: "file", about: "with --rest: like --token-file of slotmesh rest" },
      json: { about: "print only one line of JSON, when all nodes are ready" },
    },
    takesDirectives: true,
    exits: { 0: "shut down on request", 1: "failed to start, or all nodes have exited" },
  },
  run: {
    summary: "run a command with its own server or cluster, and set REDIS_URL and Upstash's variables",
    synopsis: "[redis.conf] [--cluster] [--dir path] [--directive value ...] -- command [argument ...]",
    flags: {
      cluster: { about: "start a cluster with pinned databases; REDIS_URL is its proxy" },
      masters: { value: "count", about: "with --cluster: number of masters (default: 3)" },
      replicas: { value: "count", about: "with --cluster: number of replicas per master (default: 1)" },
      port: {
        value: "port",
        about: "the server's port, or the first of a cluster's consecutive ports (default: free ports)",
      },
      dir: { value: "path", about: "keep the data here for the next run (default: a temporary directory)" },
      quiet: { about: "do not print the address to standard error" },
    },
    takesDirectives: true,
    isEmbedded: true,
    commonDirectives: ["requirepass", "appendonly"],
    exits: {
      1: "the server failed to start, or could not save its data after a successful command",
      126: "the command is not executable",
      127: "the command was not found",
      "128+n": "signal n terminated the command",
      any: "the command's own exit status",
    },
  },
  host: {
    summary: "run this machine's nodes of a cluster on several machines; the same command on each machine",
    synopsis: "[redis.conf] --dir path [--bind address] [--port 7000] [--peers a:7000,b:7000,c:7000]",
    flags: {
      dir: { value: "path", about: "directory for the files of all nodes of this host; required" },
      port: { value: "port", about: "first of the nodes' consecutive ports (default: 7000)" },
      peers: {
        value: "list",
        about: "each host's address and first port, separated by commas (default: this host alone)",
      },
      nodes: { value: "count", about: "number of nodes on this host (default: by cores and memory)" },
      replicas: {
        value: "count",
        about: "number of replicas per master (default: 1, or 0 on a single host)",
      },
      memory: {
        value: "size",
        about: "memory for all nodes together, as in 48gb (default: the machine's, or the container's limit)",
      },
      "proxy-port": { value: "port", about: "also serve clients without cluster support on this port" },
      "http-port": { value: "port", about: "serve the probes /ready, /serving and /live on this port" },
      insecure: { about: "allow clients and nodes without authentication beyond loopback" },
    },
    takesDirectives: true,
    commonDirectives: ["bind", "cluster-write-acks", "availability-zone", "cluster-announce-hostname"],
    exits: { 0: "shut down on request", 1: "failed to start, or a node could not save its data at shutdown" },
  },
  sentinel: {
    summary: "run a sentinel, which monitors masters and performs automatic failover",
    synopsis: "sentinel.conf [--port 26379] [--directive value ...]",
    takesDirectives: true,
    exits: SERVER_EXITS,
  },
  proxy: {
    summary: "run a sharding proxy in front of several masters or a cluster",
    synopsis: "proxy.yml [--port 22121]",
    flags: { port: { value: "port", about: "port to listen on; overrides the configuration file" } },
    exits: { 0: "shut down on request", 1: "failed to start" },
  },
  rest: {
    summary: "serve Upstash's HTTP API in front of a running server, cluster or Sentinel set",
    synopsis: "[host:port...] [--http-port port] [--token-file file]",
    flags: {
      ...CONNECTION_FLAGS,
      db: { value: "number", about: "database; in a cluster, 0 or a pinned database (default: 0)" },
      master: { value: "name", about: "the addresses are sentinels: serve the master with this name" },
      "sentinel-user": {
        value: "name",
        about: "ACL user of the sentinels; SLOTMESH_SENTINEL_AUTH sets their password (default: no login)",
      },
      "token-file": {
        value: "file",
        about:
          "tokens and their ACL users; SIGHUP reloads it (default: SLOTMESH_REST_TOKEN, or a random token)",
      },
      "read-only": { about: "restrict all tokens to commands that only read" },
      bind: { value: "address", about: "address of the HTTP API (default: 127.0.0.1)" },
      "http-port": { value: "port", about: "port of the HTTP API (default: a free port)" },
      "http-cert": {
        value: "file",
        about: "serve HTTPS with this certificate; it is reloaded when it changes",
      },
      "http-key": { value: "file", about: "private key of that certificate" },
      "allow-origin": {
        value: "origin",
        about: "accept requests from web pages of this origin, or * for all; repeatable (default: none)",
      },
      "max-body": { value: "size", about: "largest request body (default: 16mb)" },
      "max-reply": { value: "size", about: "largest size of the replies to one request (default: 64mb)" },
      "max-pipeline": { value: "count", about: "commands in a pipeline or transaction (default: 10000)" },
      "max-streams": { value: "count", about: "open subscriptions and monitors (default: 256)" },
      "max-blocked": { value: "count", about: "requests with a blocking command (default: 256)" },
      "max-connections": { value: "count", about: "HTTP connections (default: 4096)" },
      json: { about: "print the URL and a random token as one line of JSON" },
    },
    exits: { 0: "shut down on request", 1: "failed to start" },
  },
} as const satisfies Record<string, Command>;
