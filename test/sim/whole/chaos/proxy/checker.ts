// Verifies the history of the proxy's clients. One or two proxies serve clients of one pinned database, and
// clients of one hash tag in database 0. Each write appends its ID to a list. The slot moves twice, and network
// faults also affect the connections between proxies and nodes.
//
// On both databases:
// - A request runs at most once, and a transaction or script runs completely. A connection never gets NOSCRIPT
//   for a script that it has sent.
// - An acknowledged write keeps its position in the list. If the slot's writes are excused (../losses.ts), a
//   promoted or restarted master may lose the end of the list.
//
// On the pinned database:
// - A connection's writes run in order, WATCH detects changes, and an element is popped once. Every error is
//   one that a single server can return.
// - An open subscription has no gap, duplicate or reordering. An acknowledged message arrives before the reply
//   to a later UNSUBSCRIBE. A message that is published while the shard has two masters may be missing or late.
// - While the database is healthy, connections stay open, and replies and messages are at most 500 ms late.
//   Requests run even if their client closes right after sending them. The code below defines the exceptions
//   after a reboot and during a move.
//
// On database 0:
// - While the database is healthy, no redirect reaches a client.
// - A finished SCAN or SSCAN, and a script's KEYS, miss no element, also if the calls alternate between proxies.
//   If the slot's writes are excused, this holds until its master is promoted or restarted.
// - A subscriber that misses a message that was published on every node is disconnected within 5.5 s.
// - A subscriber that misses 15 consecutive messages over more than 5 s is disconnected.
//
// A database is unhealthy while its owner's shard has a fault or changes its master, and for 1.5 s afterwards
// (owner-monitor.ts). It stays healthy during a move, and when another shard fails.
//
// A failure's message names an operation, such as #112, and a connection, such as c5. In the run's log,
// `grep -E ' (c5|n20[12]|\*) '` then shows that connection's traffic, the logs of the proxies, and the faults.
import {
  labelOf,
  MAX_DELAY_MS,
  MAX_HALF_OPEN_MS,
  type Operation,
  overlaps,
  POP_TIMEOUT_MS,
  type ProxyHistory,
} from "./history.ts";
import { PINNED_MESSAGE_RULES, SHARDED_MESSAGE_RULES } from "./message-rules.ts";

export interface ProxyResult {
  /** The lists after the cluster has recovered. */
  readonly journal: readonly number[];
  readonly queue: readonly number[];
  readonly isDurable: boolean;
  /** True if a fault interrupted a key-by-key migration of the slot. */
  readonly wasInterrupted: boolean;
}

type Rule = (history: ProxyHistory, result: ProxyResult) => Generator<string>;

/** The errors with which a single server rejects a request under the simulated faults. */
export const SERVER_REJECTION =
  /^-(EXECABORT Transaction discarded because of(: | previous errors\.$))?((BUSY|LOADING|MISCONF|NOREPLICAS|OOM)\b|$)/;
const REDIRECT = /\b(MOVED|ASK|TRYAGAIN)\b/;

/** Returns the first violation of each rule. */
export function checkProxy(history: ProxyHistory, result: ProxyResult): string[] {
  const rules: Rule[] = [forgottenScripts, wrongExecutions];
  if (!result.wasInterrupted) rules.push(leakedErrors, lostWrites, partialAnswers);
  if (history.isPinned)
    rules.push(reorderedWrites, missedConflicts, wrongPops, droppedRequests, needlessCloses, lateReplies);
  rules.push(...(history.isPinned ? PINNED_MESSAGE_RULES : SHARDED_MESSAGE_RULES));
  return rules.flatMap((rule) => rule(history, result).next().value ?? []);
}

/** A client sends EVALSHA only after the script was acknowledged on the same connection. */
function* forgottenScripts({ operations }: ProxyHistory): Generator<string> {
  for (const operation of operations)
    if (operation.error?.includes("NOSCRIPT")) yield `forgotten script: ${labelOf(operation)} got NOSCRIPT`;
}

/** On database 0, the proxy reports a shard's failure with an error, and follows a limited number of redirects. */
function* leakedErrors({ operations, isPinned, disturbances }: ProxyHistory): Generator<string> {
  for (const operation of operations) {
    const { error, fromMs, toMs } = operation;
    if (error === undefined || error.includes("NOSCRIPT") || SERVER_REJECTION.test(error)) continue;
    if (isPinned || (REDIRECT.test(error) && !overlaps(disturbances, fromMs, toMs)))
      yield `leaked error: ${labelOf(operation)} got ${error}`;
  }
}

/** An operation runs at most once, whole and without interleaving. A rejected one does not run. */
function* wrongExecutions({ operations }: ProxyHistory, { journal }: ProxyResult): Generator<string> {
  const byId = new Map(operations.map((operation) => [operation.id, operation]));
  for (const [id, { length }] of Map.groupBy(journal, (each) => each)) {
    const operation = byId.get(id);
    if (operation?.appends === undefined || operation.outcome === "rejected")
      yield `invented write: #${id} was rejected or never sent`;
    else if (length > operation.appends) yield `repeated write: ${labelOf(operation)}`;
    else if (length < operation.appends || journal.lastIndexOf(id) - journal.indexOf(id) >= length)
      yield `partial transaction: ${labelOf(operation)}`;
  }
}

function* reorderedWrites({ operations }: ProxyHistory, { journal }: ProxyResult): Generator<string> {
  const lastIndexes = new Map<number, number>();
  for (const operation of operations) {
    const index = journal.indexOf(operation.id);
    if (index < 0) continue;
    if (index < (lastIndexes.get(operation.connection) ?? 0))
      yield `reordered write: ${labelOf(operation)} ran before an earlier request of its connection`;
    lastIndexes.set(operation.connection, index);
  }
}

/** Returns true if a promotion or a restart can have undone writes in the interval. */
const mayRollBack = (history: ProxyHistory, result: ProxyResult, fromMs: number, toMs = Infinity): boolean =>
  !result.isDurable && overlaps(history.takeovers, fromMs, toMs);

/** An operation without a reply can run at any later time. */
const latestRunMs = (operation: Operation | undefined): number =>
  operation?.outcome === "acknowledged" ? operation.toMs : Infinity;

/**
 * A new master can lack only the end of the journal, and assigns those positions again. A write may therefore be
 * missing only if a takeover separates it from the write that has its position.
 */
function* lostWrites(history: ProxyHistory, result: ProxyResult): Generator<string> {
  for (const write of history.operations) {
    if (write.appends === undefined || write.outcome !== "acknowledged") continue;
    const storedId = result.journal[write.result! - 1];
    if (storedId === write.id) continue;
    const other = history.operations.find(({ id }) => id === storedId);
    const fromMs = Math.min(write.fromMs, other?.fromMs ?? Infinity);
    if (result.journal.includes(write.id))
      yield `wrong reply: ${labelOf(write)} is not at position ${write.result}`;
    else if (!mayRollBack(history, result, fromMs, Math.max(write.toMs, latestRunMs(other))))
      yield `lost write: ${labelOf(write)} was acknowledged at position ${write.result}`;
  }
}

function* partialAnswers(history: ProxyHistory, result: ProxyResult): Generator<string> {
  for (const { name, missingCount, fromMs, toMs } of history.surveys)
    if (missingCount > 0 && !mayRollBack(history, result, 0, toMs))
      yield `partial answer: ${name} from ${fromMs.toFixed(1)} to ${toMs.toFixed(1)} missed ${missingCount} elements`;
}

function* missedConflicts({ operations }: ProxyHistory): Generator<string> {
  for (const operation of operations) {
    const { watchedLength, result, appends = 0 } = operation;
    if (watchedLength !== undefined && result !== undefined && result !== watchedLength + appends)
      yield `missed conflict: ${labelOf(operation)} committed although the journal changed after WATCH`;
  }
}

/** Each element is popped once or stays in the queue. A pop without a reply may have taken one. */
function* wrongPops(history: ProxyHistory, result: ProxyResult): Generator<string> {
  const pops = history.operations.filter(({ queue }) => queue === "pop");
  const found = [...pops.flatMap((pop) => pop.result ?? []), ...result.queue];
  let unansweredCount = pops.filter(({ outcome }) => outcome === "unknown").length;
  for (const push of history.operations) {
    if (push.queue !== "push" || mayRollBack(history, result, push.fromMs)) continue;
    const count = found.filter((id) => id === push.id).length;
    if (count > (push.outcome === "rejected" ? 0 : 1)) yield `surplus element: ${labelOf(push)}`;
    if (count === 0 && push.outcome === "acknowledged" && --unansweredCount < 0)
      yield `lost element: ${labelOf(push)}`;
  }
}

function* droppedRequests(history: ProxyHistory, result: ProxyResult): Generator<string> {
  for (const operation of history.operations) {
    const { id, fromMs, isAbandoned, appends } = operation;
    if (!isAbandoned || appends === undefined || result.journal.includes(id)) continue;
    if (
      !overlaps(history.disturbances, fromMs, fromMs + MAX_DELAY_MS) &&
      !mayRollBack(history, result, fromMs)
    )
      yield `dropped request: ${labelOf(operation)} preceded the client's close, but never ran`;
  }
}

/** Returns true if the connection was subscribed during a recent restart or replacement of the owner. */
function mayHaveLostSubscription(history: ProxyHistory, connection: number, atMs: number): boolean {
  return history.subscriptions.some(
    (each) =>
      each.connection === connection &&
      history.takeovers.some(
        ({ fromMs, toMs }) => overlaps([each], fromMs, toMs) && atMs <= toMs + MAX_HALF_OPEN_MS,
      ),
  );
}

/** The proxy closes a subscriber that may have missed a message during a move. */
function mayHaveMissedMessage(history: ProxyHistory, connection: number, atMs: number): boolean {
  const last = history.subscriptions.findLast((each) => each.connection === connection);
  if (last === undefined || last.isUnsubscribed) return false;
  return overlaps(history.movesWithSlowPeer, Math.max(last.fromMs, atMs - MAX_DELAY_MS), atMs);
}

/** A rebooted machine resets a shared link only at its next use, which can follow at any time. */
function hasLostRequest({ operations, powerLosses }: ProxyHistory, connection: number): boolean {
  return operations.some(
    (each) =>
      each.connection === connection &&
      each.outcome === "unknown" &&
      overlaps(powerLosses, each.fromMs, each.toMs),
  );
}

function* needlessCloses(history: ProxyHistory): Generator<string> {
  for (const { connection, atMs } of history.closes) {
    const isExcused =
      overlaps(history.disturbances, atMs, atMs) ||
      mayHaveLostSubscription(history, connection, atMs) ||
      mayHaveMissedMessage(history, connection, atMs) ||
      hasLostRequest(history, connection);
    if (!isExcused)
      yield `needless close: c${connection} was closed at ${atMs.toFixed(1)}, although its shard had no fault`;
  }
}

/** A pipeline has at most one blocking pop. */
function* lateReplies({ operations, disturbances }: ProxyHistory): Generator<string> {
  for (const operation of operations) {
    const dueAtMs = operation.fromMs + POP_TIMEOUT_MS + MAX_DELAY_MS;
    if (operation.toMs > dueAtMs && !overlaps(disturbances, operation.fromMs, dueAtMs))
      yield `late reply: ${labelOf(operation)} waited, although its shard had no fault`;
  }
}
