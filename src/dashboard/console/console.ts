// Runs a line of the dashboard's console. This file enforces read-only mode and confirmations, so neither depends
// on the page. In a cluster, a request for data goes through a pool of the proxy, unless the user has chosen a node.
import { listsSecret } from "../../admin/listed-secrets.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { escapeStart } from "../../base/key-text.ts";
import { count } from "../../base/numbers.ts";
import { tryQuery } from "../../client/command-link.ts";
import { OperatorError } from "../../client/errors.ts";
import { parseRedirect, withoutSecret } from "../../client/redirect.ts";
import { displayNameOf } from "../../commands/table.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { reasonOf } from "../../io/reason.ts";
import { coversAllShards } from "../../proxy/routing/route.ts";
import { withoutArguments } from "../../resp/errors.ts";
import { hasCredentials } from "../keys/redaction.ts";
import type { ConnectableNode, Monitor } from "../polling/monitor.ts";
import { pinnedOwnerOf } from "../polling/snapshot.ts";
import { type CommandLine, parseCommandLine } from "./command-line.ts";
import { type Effect, effectOf } from "./effects.ts";
import { type Exchange, exchange } from "./exchange.ts";
import type { Confirmation, ConsoleRequest, ConsoleResult, NodeReply } from "./model.ts";
import { formatReply } from "./reply-text.ts";
import { ownersOf, route, slotsOf, usesDatabase } from "./routing.ts";

const TIMEOUT_MS = 30_000;
/** The nodes that receive a command share this limit, down to the minimum. */
const MAX_REPLY_BYTES = 131_072;
const MIN_REPLY_BYTES = 8192;
const MAX_NAME_BYTES = 64;

export interface ConsoleOptions {
  readonly canChange: boolean;
  readonly signal: AbortSignal;
  /** Time allowed for each node's reply. Default: 30 000. */
  readonly timeoutMs?: number;
}

type Nodes = readonly ConnectableNode[];
type Origin = { node: string; redirectedFrom?: string | undefined };

/** Rejects with an OperatorError if the line is invalid or refused. */
export async function runLine(
  monitor: Pick<Monitor, "kind" | "nodes">,
  { line: text, nodeId, database = 0, confirmedIds = [] }: ConsoleRequest,
  { canChange, signal, timeoutMs = TIMEOUT_MS }: ConsoleOptions,
): Promise<ConsoleResult> {
  const line = parseCommandLine(text);
  const nodes = await monitor.nodes();
  const effect = effectOf(line);
  const refusal = refusalOf(line, effect, canChange);
  if (refusal !== undefined) throw new OperatorError(refusal);

  const needsConfirmation = ({ id }: ConnectableNode): boolean =>
    effect === "destructive" && !confirmedIds.includes(id);
  const chosen = route(line, monitor.kind, nodes, nodeId, database);
  if (chosen.some(needsConfirmation)) return confirmationOf(line, chosen, confirmedIds);

  const isCluster = monitor.kind === "cluster";
  const isGuarded = !canChange && isCluster && line.row?.group === "cluster";
  if (isGuarded && (await Promise.all(chosen.map(mayListSecret))).includes(true))
    throw new OperatorError(refusalOf(line, "secret", canChange)!);

  const options: Exchange = {
    request: line.words.map(bytesOf),
    // Like the preview of a key, a read-only console should not affect eviction.
    prefixes: !canChange && line.keys.length > 0 ? [["CLIENT", "NO-TOUCH", "ON"]] : [],
    maxReplyBytes: MAX_REPLY_BYTES,
    timeoutMs,
    signal,
    database,
  };
  const isPinned = pinnedOwnerOf(nodes, database) !== undefined && usesDatabase(line);

  /** @param first the node that has redirected the request */
  async function askPool(owners: Nodes, slot?: number, first?: ConnectableNode): Promise<ConsoleResult> {
    const { exchangeOnPool } = await import("./cluster-pool.ts");
    const origin: Origin = { node: owners.map(({ name }) => name).join(", "), redirectedFrom: first?.name };
    const hasOneOwner = owners.length === 1 && (slot !== undefined || slotsOf(line).length > 0);
    const onRedirect = (target: string): void => {
      if (!hasOneOwner) return;
      origin.redirectedFrom ??= origin.node;
      origin.node = target;
    };
    const reply = exchangeOnPool(monitor, nodes, { ...options, slot, onRedirect });
    return { kind: "replies", replies: [await describeOutcome(line, reply, origin)] };
  }

  if (isCluster && nodeId === undefined) {
    const slots = slotsOf(line);
    if (isPinned) return await askPool(chosen, pinnedSlotOf(database));
    if (slots.length > 0) return await askPool(chosen, line.row === undefined ? slots[0] : undefined);
    if (line.row !== undefined && coversAllShards(line.row)) return await askPool(chosen);
  }

  const maxReplyBytes = Math.max(MIN_REPLY_BYTES, Math.floor(MAX_REPLY_BYTES / chosen.length));
  const exchanges = chosen.map(({ role, target }) => {
    const readsReplica = isCluster && role === "replica" && (line.keys.length > 0 || isPinned);
    const prefixes = [...options.prefixes, ...(readsReplica ? [["READONLY"]] : [])];
    return exchange(target, {
      ...options,
      prefixes,
      maxReplyBytes,
      database: role === "sentinel" ? 0 : database,
    });
  });
  if (isCluster && chosen.length === 1) {
    const reply = await exchanges[0]!.catch(() => "");
    const redirect = reply.startsWith("-") ? parseRedirect(reply.slice(1, -2)) : undefined;
    const owners = redirect === undefined ? [] : ownersOf([redirect.slot], nodes);
    // A script may have returned the redirect itself, and must not run twice.
    const mayHaveRun =
      line.row?.command.runs !== undefined &&
      (line.keys.length === 0 || route(line, monitor.kind, nodes, undefined, database).includes(chosen[0]!));
    if (owners.length > 0 && !mayHaveRun) {
      if (owners.some(needsConfirmation)) return confirmationOf(line, owners, confirmedIds);
      return await askPool(owners, redirect!.slot, chosen[0]);
    }
  }
  const replies = exchanges.map((each, i) => describeOutcome(line, each, { node: chosen[i]!.name }));
  return { kind: "replies", replies: await Promise.all(replies) };
}

const commandNameOf = ({ row, words }: CommandLine): string =>
  row === undefined ? `"${escapeStart(words[0]!, MAX_NAME_BYTES)}"` : displayNameOf(row);

function refusalOf(line: CommandLine, effect: Effect, canChange: boolean): string | undefined {
  const name = commandNameOf(line);
  if (effect === "connection") {
    const advice = name === "SELECT" ? "choose the database in the menu" : "use redis-cli";
    return `${name} needs a persistent connection, but each line has its own connection: ${advice}`;
  }
  if (canChange || effect === "read") return undefined;
  const risk = effect === "secret" ? "may reveal secrets" : "is not known to be free of side effects";
  return `this dashboard is read-only, and ${name} ${risk}: start it with --allow-changes`;
}

/** Valkey lists the internal secret of a Redis 8 node as that node's host, in every report of the topology. */
async function mayListSecret({ reading, target }: ConnectableNode): Promise<boolean> {
  if (reading.kind === "reachable" && !reading.server.startsWith("Valkey")) return false;
  return (await tryQuery(target, async (link) => listsSecret(await link.text("CLUSTER", "NODES")))) ?? true;
}

function confirmationOf(line: CommandLine, nodes: Nodes, confirmedIds: readonly string[]): Confirmation {
  const summary = line.row?.command.summary ?? "The dashboard does not know this command or subcommand.";
  const names = nodes.map(({ name, role }) => `${name} (${role})`).join(", ");
  const reach = nodes.length === 1 ? names : `${count(nodes.length, "node")}: ${names}`;
  return {
    kind: "confirmation",
    question: `${summary} Send ${commandNameOf(line)} to ${reach}?`,
    nodeIds: [...new Set([...confirmedIds, ...nodes.map(({ id }) => id)])],
  };
}

/** @param origin read once the reply has arrived */
const describeOutcome = (line: CommandLine, reply: Promise<string>, origin: Origin): Promise<NodeReply> =>
  reply.then(
    (text) => ({ ...origin, ...describeReply(line, text) }),
    (error: unknown) => ({ ...origin, text: reasonOf(error), isError: true }),
  );

function describeReply({ row, words }: CommandLine, reply: string): Omit<NodeReply, "node"> {
  const isError = reply.startsWith("-");
  const isReport =
    row !== undefined && !row.command.keys?.length && !["scripting", "generic"].includes(row.group);
  const shown = isError ? `${safeError(reply.slice(0, -2), words)}\r\n` : reply;
  const { text, isCut } = formatReply(shown, isReport && !["echo", "ping"].includes(row.fullName));
  const notice = isCut ? "The reply is too large, so only its start is shown." : undefined;
  return { text, isError, notice };
}

/** A server quotes the arguments that it rejects, even if they are passwords. */
function safeError(error: string, words: readonly string[]): string {
  const text = withoutArguments(withoutSecret(error));
  return hasCredentials(words.join(" ")) ? text.replace(/'.*'/s, "(redacted)") : text;
}
