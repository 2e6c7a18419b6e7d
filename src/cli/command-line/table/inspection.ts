// The subcommands that inspect a running cluster.
import { type Command, INTERRUPTED } from "./model.ts";
import { CONNECTION_FLAGS } from "./shared.ts";

export const INSPECTION_COMMANDS = {
  dashboard: {
    summary: "show a running server, cluster or Sentinel set live in the browser, with a console",
    synopsis: "[host:port [trusted-replica:port...]] [--allow-changes]",
    flags: {
      ...CONNECTION_FLAGS,
      "sentinel-user": {
        value: "name",
        about: "ACL user of the sentinels, if it differs; SLOTMESH_SENTINEL_AUTH sets their password",
      },
      "allow-changes": {
        about: "enable all console commands, failover, rebalance, drain and hot-key tracking",
      },
      "http-port": { value: "port", about: "port of the dashboard on 127.0.0.1 (default: a free port)" },
    },
    exits: { 0: "shut down on request", 1: "failed to start" },
  },
  status: {
    summary: "show the roles, slots, keys, memory, throughput and replica lag of a running cluster",
    synopsis: "[host:port] [--watch] [--json]",
    flags: {
      ...CONNECTION_FLAGS,
      watch: { about: "refresh every second until Ctrl-C" },
      json: { about: "print one line of JSON instead of a table" },
    },
    exits: {
      0: "the cluster serves all slots",
      1: "the cluster is down or unreachable, or a master that owns slots does not respond or cannot write to its disk",
      [INTERRUPTED]: "interrupted by Ctrl-C",
    },
  },
  doctor: {
    summary: "report what would take a running cluster down, with a remedy for each finding",
    synopsis: "[host:port] [--json]",
    flags: { ...CONNECTION_FLAGS, json: { about: "print one line of JSON instead of text" } },
    exits: {
      0: "no finding is serious",
      1: "a finding is serious, or the cluster is unreachable",
      [INTERRUPTED]: "interrupted by Ctrl-C",
    },
  },
  hotkeys: {
    summary: "find the keys with the most CPU time, traffic or requests in a running cluster or server",
    synopsis: "[host:port] [--duration 5] [--count 10] [--by cpu|net|requests] [--json]",
    flags: {
      ...CONNECTION_FLAGS,
      duration: { value: "seconds", about: "how long to track (default: 5)" },
      count: { value: "count", about: "number of keys to show, at most 64 (default: 10)" },
      by: {
        value: "metric",
        choices: ["cpu", "net", "requests"],
        about: "what to sort by: cpu, net or requests (default: cpu)",
      },
      existing: { about: "show the results of the current or last tracking instead of starting one" },
      json: { about: "print one line of JSON instead of a table" },
    },
    exits: {
      0: "all nodes returned results",
      1: "a node is unreachable, lacks HOTKEYS or the metric, or is already tracking",
      [INTERRUPTED]: "interrupted by Ctrl-C",
    },
  },
} as const satisfies Record<string, Command>;
