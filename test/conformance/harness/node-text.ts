// Normalizes the replies of cluster nodes so that two different clusters can be compared. Replaces node IDs,
// ports and timestamps with placeholders, and sorts node lists, which have no defined order.
import { namePorts } from "../../support/ports.ts";
import { plain, printable, type Reply } from "../../support/resp.ts";
import { withoutOtherModules } from "./modules.ts";

/**
 * The ID and port of a node. Both are replaced by placeholders derived from the node's test name (such as
 * `a`), which is the same in both clusters.
 */
export interface NamedNode {
  /** Undefined for a standalone server. */
  readonly id: string | undefined;
  readonly port: number;
}

/** Returns a raw reply as normalized text. Sorts the lines of CLUSTER NODES. */
export function comparableText(raw: Uint8Array, nodes: Iterable<readonly [string, NamedNode]>): string {
  const named = nameNodes(withoutOtherModules(printable(raw, 100_000)), nodes);
  const text = named
    .replace(/^(\$)\d+(?=\\r\\ncluster_state)/, "$1N") // the length of CLUSTER INFO depends on its counters
    .replaceAll(/=\d+\\r\\ntxt:/g, "=N\\r\\ntxt:\\n")
    .replaceAll(/ (?:0|TIME) (?:0|TIME) (\d+ (?:dis)?connected)/g, " PING PONG $1")
    .replaceAll(/([$=])\d+\\r\\n(?=[^$]*-port|\$[A-Z]+ [^$]*-port)/g, "$1N\\r\\n");
  return text.includes("connected") ? text.split(/\\n/).toSorted().join("\n") : text;
}

/** Normalizes a CLUSTER SLOTS or CLUSTER SHARDS reply to one line per entry, sorted. */
export function comparableEntries(reply: Reply, nodes: Iterable<readonly [string, NamedNode]>): string {
  const tree = plain(reply.value);
  const entries = Array.isArray(tree) ? tree.map((entry) => JSON.stringify(entry)) : [String(tree)];
  return entries
    .map((entry) => nameNodes(entry, nodes))
    .toSorted()
    .join("\n");
}

function nameNodes(text: string, nodes: Iterable<readonly [string, NamedNode]>): string {
  let named = text;
  for (const [name, { id, port }] of nodes) {
    if (id !== undefined) named = named.replaceAll(id, `$${name.toUpperCase()}`);
    named = namePorts(named, port, `${name}-port`, `${name}-bus`);
  }
  return named
    .replaceAll(/\+\d+\.\d{6} \[/g, "+TIME [") // MONITOR timestamps
    .replaceAll(/ 127\.0\.0\.1:\d+\]/g, " CLIENT]")
    .replaceAll(/\b\d{12,}\b/g, "TIME") // PONG times and link creation times
    .replaceAll(/(send-buffer-[a-z]+\\r\\n):\d+/g, "$1:BYTES") // varies from moment to moment
    .replaceAll(/(\\nevents\\r\\n)\$\d\\r\\nrw?/g, "$1EVENTS") // "w" appears only while output is pending
    .replaceAll(/(replication-offset(?:\\r\\n:|",))\d+/g, "$1OFFSET") // depends on the PINGs in the replication stream
    .replaceAll(/cluster_stats_messages_[a-z_]+:\d+\\r\\n/g, ""); // removed because CLUSTER INFO omits counters that are zero
}
