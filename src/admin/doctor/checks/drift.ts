// Checks whether the nodes have the same settings, users and version.
import { count } from "../../../base/numbers.ts";
import { isSecretDirective } from "../../../config/config.ts";
import type { Name } from "../../../config/directives.ts";
import { serverIn } from "../../../resp/info-fields.ts";
import { PINNED_DIRECTIVE } from "../../pinned/databases.ts";
import type { NodeFacts, DoctorSurvey } from "../facts.ts";
import type { Severity } from "../model.ts";
import { type Draft, listOf, subject } from "./draft.ts";

/** The settings whose difference is dangerous, each with the consequence. */
const RISKS: { readonly [N in Name]?: readonly [severity: Severity, consequence: string] } = {
  "async-replication": ["serious", "A failover can lose the writes that some nodes acknowledge."],
  "cluster-write-acks": ["serious", "A failover changes how many replicas a write needs."],
  "cluster-node-timeout": ["warning", "The nodes detect a failure at different times."],
  "cluster-require-full-coverage": ["warning", "Only some nodes keep serving when a shard is lost."],
  "cluster-allow-reads-when-down": ["warning", "Only some nodes serve reads while the cluster is down."],
  "cluster-replica-validity-factor": ["warning", "The replicas differ in when they may be elected."],
  appendonly: ["warning", "A failover changes how much a crash loses."],
  appendfsync: ["warning", "A failover changes how much a power failure loses."],
  "maxmemory-policy": ["warning", "A failover changes whether a full node evicts keys or refuses writes."],
  "maxmemory-exempt-databases": ["warning", "A failover or a move changes which keys can be evicted."],
  "min-replicas-to-write": ["warning", "A failover changes when writes are refused."],
  "proto-max-bulk-len": ["warning", "A node can reject a value that another node has accepted."],
  "notify-keyspace-events": ["warning", "A failover changes which events subscribers receive."],
  "tls-replication": ["warning", "A replica may be unable to connect after a failover."],
};

/** The values that cannot lose data, for the settings of which another value can. */
const SAFE_VALUES: Readonly<Record<string, string>> = {
  "async-replication": "no",
  "cluster-write-acks": "the highest value",
  appendonly: "yes",
  appendfsync: "always",
  "maxmemory-policy": "noeviction",
  "maxmemory-exempt-databases": "all of these databases",
};

/** The settings that identify a node, or that depend on its role or its machine. Other checks cover the limits. */
const INDIVIDUAL = [
  /port$|file$|filename$|dir$|dirname$|cpulist$|announce|^(bind|unixsocket|rdma-|syslog-|io-threads)/,
  /^(availability-zone|cluster-host-state|cluster-solo|cluster-replica-no-failover|replicaof|replica-priority)$/,
  /^(maxmemory|memory-ceiling|maxclients|daemonize|supervised|proc-title-template)$/,
  /^(maxmemory-clients|lua-load-limit|lua-write-limit|cluster-link-sendbuf-limit)$/,
];

const isCompared = (name: string): boolean =>
  name !== PINNED_DIRECTIVE && // has a finding of its own
  !isSecretDirective(name) &&
  !INDIVIDUAL.some((pattern) => pattern.test(name));

interface Split {
  /** The nodes that lack the most common value. */
  readonly others: readonly NodeFacts[];
  /** Each value with its number of nodes. */
  readonly text: string;
}

/** Returns undefined if all nodes that have a value have the same one. */
function splitBy(
  nodes: readonly NodeFacts[],
  valueOf: (node: NodeFacts) => string | undefined,
): Split | undefined {
  const groups = [...Map.groupBy(nodes, valueOf)]
    .flatMap(([value, members]) => (value === undefined ? [] : { value: value || '""', members }))
    .toSorted((a, b) => b.members.length - a.members.length);
  if (groups.length <= 1) return undefined;
  return {
    others: groups.slice(1).flatMap(({ members }) => members),
    text: listOf(groups.map(({ value, members }) => `${value} on ${count(members.length, "node")}`)),
  };
}

const serverOf = ({ info }: NodeFacts): string | undefined => info && serverIn(info);

export function* checkDrift({ nodes }: DoctorSurvey): Iterable<Draft> {
  yield* checkSettings(nodes);
  const differing = nodes.filter(({ differingUsers }) => differingUsers !== undefined);
  yield {
    id: "users-differ",
    severity: "serious",
    message: `${subject(differing, "node", "differs", "differ")} from the others in these users: ${listOf(differing.flatMap(({ differingUsers }) => differingUsers!))}. A revoked user may still log in there, and a failover can lock clients out.`,
    remedy: "Review the changes with --dry-run, then run: slotmesh acl apply users.acl",
    nodes: differing,
  };
  const versions = splitBy(nodes, serverOf);
  if (versions !== undefined)
    yield {
      id: "versions-differ",
      severity: "warning",
      message: `The versions differ: ${versions.text}. An older replica may be unable to load a newer master's data.`,
      remedy:
        "Finish the upgrade one host at a time, replicas first. Before you stop a master, promote its replica with slotmesh failover.",
      nodes: versions.others,
    };
}

function* checkSettings(nodes: readonly NodeFacts[]): Iterable<Draft> {
  for (const [name, [severity, consequence]] of Object.entries(RISKS)) {
    const split = splitBy(nodes, ({ settings }) => settings?.get(name));
    if (split === undefined) continue;
    const choice =
      name in SAFE_VALUES ? `${SAFE_VALUES[name]} unless you accept a loss of data` : "one value";
    yield {
      id: "settings-differ",
      severity,
      message: `${name} differs: ${split.text}. ${consequence}`,
      remedy: `Choose ${choice}, then run: slotmesh config set ${name} VALUE`,
      nodes: split.others,
    };
  }
  // Defaults depend on the product and its version, so the other settings are compared only between equals.
  const minor = [...Map.groupBy(nodes, serverOf).values()].flatMap((equals) => {
    const names = new Set(equals.flatMap(({ settings }) => Array.from(settings?.keys() ?? [])));
    return [...names].toSorted().flatMap((name) => {
      if (Object.hasOwn(RISKS, name) || !isCompared(name)) return [];
      const split = splitBy(equals, ({ settings }) => settings?.get(name));
      return split === undefined ? [] : { name, split };
    });
  });
  yield {
    id: "settings-differ",
    severity: "note",
    message: `Settings differ: ${listOf(
      minor.map(({ name, split }) => `${name} (${split.text})`),
      "; ",
    )}.`,
    remedy: "Unless the difference is intended, run: slotmesh config set NAME VALUE",
    nodes: minor.flatMap(({ split }) => split.others),
  };
}
