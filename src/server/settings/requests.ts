// Serves REPLCONF SETTINGS (config/shared/messages.ts). Each request needs the permissions of the equivalent
// CONFIG or ACL command.
import { DEFAULT_USER, type User, type Users } from "../../acl/users.ts";
import { supersedes } from "../../catalog/catalog.ts";
import type { Client } from "../../commands/client.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Config } from "../../config/config.ts";
import { decodeEntry, encodeEntry, isSetting, RESERVATION } from "../../config/shared/entries.ts";
import type { StoredSettings } from "../../config/shared/stored.ts";
import { nowMs } from "../../io/clock.ts";
import { ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { canRun } from "../search/cluster/access.ts";
import type { NodeSettings } from "./settings.ts";

/** Far above the number of directives. */
const MAX_ENTRIES = 1024;
/** About 280 years. The limit grows with the clock, so no version can block all later ones. */
const MAX_AHEAD_MS = 2 ** 43;

const TOO_FAR_AHEAD = new ReplyError("ERR the version is too far in the future");
const OTHER_NODE = new ReplyError("TRYAGAIN another node has replaced that node at this address");
const NOT_ALLOWED = new ReplyError(
  "ERR REPLCONF SETTINGS is not allowed in a transaction or a replication stream",
);
const TOO_MANY = new ReplyError(`ERR a cluster stores at most ${MAX_ENTRIES} settings`);
const needs = (permission: string): ReplyError =>
  new ReplyError(`NOPERM REPLCONF SETTINGS needs the permission to run ${permission}`);

interface RequestParts {
  readonly cluster: Cluster;
  readonly config: Config;
  readonly nodeUser: () => string;
  readonly settings: NodeSettings;
  readonly stored: StoredSettings;
  readonly table: CommandTable;
  readonly users: Users;
}

export function serveSettings(
  parts: RequestParts,
  client: Client,
  [type, id, ...words]: readonly string[],
  reply: Reply,
): void {
  if (client.cannotBlock || client.kind !== "normal") throw NOT_ALLOWED;
  if (id !== "" && id !== parts.cluster.id) throw OTHER_NODE;
  if (type === "write") return reply.integer(write(parts, client.user, words));
  if (type === "keep") return reply.integer(keepUsers(parts, client.user));
  if (type !== "compare" || words.length !== 1) throw SYNTAX;
  const { config, nodeUser, settings, stored, table } = parts;
  const may = (name: string): boolean => canRun(table, client.user, name);
  // The entries include `masterauth`, which only the nodes' own user knows already.
  const isAnonymous = client.user.name === DEFAULT_USER && config.text("masterauth") === "";
  const isNode = client.user.name === nodeUser() && !isAnonymous && may("psync");
  if (client.user.isRestricted && !isNode && !(may("config|get") && may("acl|list")))
    throw needs("CONFIG GET and ACL LIST");
  const response = words[0] === settings.digest ? ["equal"] : ["entries", ...stored.offer().map(encodeEntry)];
  reply.array(response.length);
  for (const word of response) reply.bulkLatin1(word);
}

function keepUsers({ settings, stored, table, users }: RequestParts, user: User): 1 {
  if (!canRun(table, user, "acl|setuser")) throw needs("ACL SETUSER");
  stored.users.updateOrphans(users, { has: () => true });
  settings.save();
  return 1;
}

/** Adopts and saves an operator's entries. Returns the greatest version counter that this node has. */
function write({ cluster, settings, table }: RequestParts, user: User, words: readonly string[]): number {
  const [maySet, maySetUsers] = ["config|set", "acl|setuser"].map((name) => canRun(table, user, name));
  if (!maySet && !maySetUsers) throw needs("CONFIG SET or ACL SETUSER");
  if (words.length > MAX_ENTRIES) throw TOO_MANY;
  const entries = words.map(decodeEntry);
  if (entries.some(({ version }) => version.counter > nowMs() + MAX_AHEAD_MS)) throw TOO_FAR_AHEAD;
  const known = new Map(settings.entries.map((entry) => [entry.name, entry]));
  if (new Set([...known.keys(), ...entries.map(({ name }) => name)]).size > MAX_ENTRIES) throw TOO_MANY;
  if (!maySet && entries.some(isSetting)) throw needs("CONFIG SET");
  if (!maySetUsers && entries.some((entry) => !isSetting(entry) && entry.name !== RESERVATION))
    throw needs("ACL SETUSER");
  for (const entry of entries.filter(isSetting)) {
    const stored = known.get(entry.name);
    if (stored !== undefined && supersedes(stored, entry)) settings.restore(entry.name);
  }
  const { nodes, myself } = cluster.state;
  settings.adopt(entries, nodes.size === 1 && myself.slotCount === 0 ? "add-node" : "operator");
  settings.applyPending();
  if (settings.saveError !== undefined) settings.save();
  if (settings.saveError !== undefined)
    throw new ReplyError(`MISCONF cannot save the cluster's users and settings: ${settings.saveError}`);
  return Math.max(0, ...settings.entries.map(({ version }) => version.counter));
}
