// The subcommands that change a running cluster.
import { type Command } from "./model.ts";
import {
  CONFIRMATION_FLAGS,
  CONNECTION_FLAGS,
  INCOMPLETE_FLAGS,
  RESHARD_EXITS,
  RESHARD_FLAGS,
} from "./shared.ts";

export const CHANGE_COMMANDS = {
  create: {
    summary: "form a cluster from running, empty nodes, with each shard's nodes in different failure domains",
    synopsis: "[host:port...] [--replicas 1]",
    flags: {
      ...CONNECTION_FLAGS,
      replicas: { value: "count", about: "number of replicas per master (default: 1)" },
      ...CONFIRMATION_FLAGS,
    },
    exits: RESHARD_EXITS,
  },
  rebalance: {
    summary: "balance the slots of a running cluster across its masters",
    synopsis: "[host:port] [--by slots|keys|memory|load] [--weight node=2] [--watch] [--placement]",
    flags: {
      ...RESHARD_FLAGS,
      watch: { about: "keep balancing by load until Ctrl-C; acts only on an imbalance that lasts" },
      placement: { about: "spread masters and replicas over the failure domains, instead of moving slots" },
      database: {
        value: "n=master",
        about: "move only this pinned database to this master, as in 1=8002; repeatable",
      },
    },
    exits: RESHARD_EXITS,
  },
  "add-node": {
    summary: "add a running, empty node to a cluster, as a master with a share of the slots or as a replica",
    synopsis: "new-host:port [host:port] [--replica-of <node>|fewest]",
    flags: {
      ...RESHARD_FLAGS,
      "replica-of": {
        value: "node",
        about: 'add the node as a replica of this master; "fewest" picks the master with the fewest replicas',
      },
    },
    exits: RESHARD_EXITS,
  },
  drain: {
    summary:
      "move the slots and replicas of a node or of a whole host elsewhere, then remove it from the cluster",
    synopsis: "port|host:port|node-id|host [host:port]",
    flags: RESHARD_FLAGS,
    exits: RESHARD_EXITS,
  },
  failover: {
    summary: "promote a replica of a running cluster to master, without losing writes",
    synopsis: "port|host:port|node-id [host:port]",
    flags: { ...CONNECTION_FLAGS, ...CONFIRMATION_FLAGS },
    exits: { ...RESHARD_EXITS, 0: "success" },
  },
  recover: {
    summary:
      "make the surviving nodes a working cluster after the loss of most masters, or of nodes that a shard waits for",
    synopsis: "[host:port] [--backup dir] [--dry-run] [--yes]",
    flags: {
      ...CONNECTION_FLAGS,
      backup: {
        value: "dir",
        about:
          "fill the slots that have no surviving copy from this backup or s3:// URL, or from the lost nodes' AOFs",
      },
      "skip-memory-check": { about: "only warn if the keys of the backup do not seem to fit" },
      ...INCOMPLETE_FLAGS,
      ...CONFIRMATION_FLAGS,
    },
    exits: {
      ...RESHARD_EXITS,
      1: "a lost master still answers, the backup was rejected, the plan was not confirmed, or a step failed",
    },
  },
  acl: {
    summary: "give a running cluster the users of an ACL file, including nodes that return or join later",
    synopsis: "apply users.acl [host:port] [--dry-run] [--yes]",
    words: {
      apply:
        "create, change and delete users to match the file; the default user changes only if the file has it",
    },
    flags: { ...CONNECTION_FLAGS, ...CONFIRMATION_FLAGS },
    exits: {
      ...RESHARD_EXITS,
      1: "the file was rejected, the plan was not confirmed, or a node could not be reached, changed or saved",
    },
  },
  config: {
    summary: "change a setting of a running cluster, including nodes that return or join later",
    synopsis: "set name value [host:port] [--dry-run] [--yes]",
    words: { set: "run CONFIG SET on every node, and store the value as cluster state" },
    flags: { ...CONNECTION_FLAGS, ...CONFIRMATION_FLAGS },
    exits: {
      ...RESHARD_EXITS,
      1: "the value was rejected, the plan was not confirmed, or a node could not be reached, changed or saved",
    },
  },
} as const satisfies Record<string, Command>;
