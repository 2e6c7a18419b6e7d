// Verifies a history against the promises in docs/acknowledged-writes.md.
import { type FinalState, SHORT_TTL_MS, type TagHistory, valueOf, type Write } from "./history.ts";

/**
 * Returns the violated promises for one hash tag.
 * @param isDurable true if the configuration and the faults of the run allow no acknowledged write to be lost
 */
export function check(history: TagHistory, final: FinalState, isDurable: boolean): string[] {
  const problems = [...inventedData(history, final)];
  // An interrupted key-by-key migration can leave each key of the slot at a different point in its history.
  if (!history.wasInterrupted) {
    problems.push(...partialTransfers(history, final));
    if (isDurable) problems.push(...lostWrites(history, final));
  }
  return problems.map((problem) => `{${history.tag}} in slot ${history.slot}: ${problem}`);
}

const acknowledged = (writes: readonly Write[]): Write[] =>
  writes.filter(({ outcome }) => outcome === "acknowledged");
const mayHaveRun = (writes: readonly Write[]): Write[] =>
  writes.filter(({ outcome }) => outcome !== "rejected");
const poppedIds = (history: TagHistory): number[] =>
  acknowledged(history.pops).flatMap(({ result }) => result ?? []);

/** Nothing is duplicated or invented, and a rejected write has no effect. */
function* inventedData(history: TagHistory, final: FinalState): Generator<string> {
  for (const list of [final.list, ...history.reads])
    yield* inventedElements("the list", list, history.appends);
  yield* inventedElements("the ledger", final.ledger, history.transfers);
  yield* inventedElements("the queue", final.queue, history.pushes);
  yield* inventedElements("the popped elements", [...new Set(poppedIds(history))], history.pushes);
  const increments = mayHaveRun(history.increments).length;
  if (final.counter > increments)
    yield `the counter is ${final.counter} after at most ${increments} increments`;
  for (const [id, { value, ttlMs }] of final.keys) {
    const key = history.keys.get(id);
    if (key === undefined || key.set.outcome === "rejected") yield `key ${id} exists but was never written`;
    else if (value !== valueOf(id)) yield `key ${id} has a value that was never written`;
    else if (key.ttlMs !== undefined && key.ttlMs <= SHORT_TTL_MS) yield `key ${id} has not expired`;
    else if (key.ttlMs === undefined ? ttlMs !== -1 : ttlMs < 0)
      yield `key ${id} has a wrong TTL of ${ttlMs}`;
  }
}

function* inventedElements(
  name: string,
  ids: readonly number[],
  writes: readonly Write[],
): Generator<string> {
  const unseen = new Set(mayHaveRun(writes).map(({ id }) => id));
  for (const id of ids)
    if (!unseen.delete(id)) yield `element ${id} of ${name} is duplicated or was never written`;
}

/** Transactions and scripts are atomic. */
function* partialTransfers(history: TagHistory, final: FinalState): Generator<string> {
  const last = { from: final.from, to: final.to, ledgerLength: final.ledger.length };
  for (const { from, to, ledgerLength } of [...history.balances, last])
    if (from + to !== 0 || to !== ledgerLength)
      yield `a transfer is partial: the accounts are ${from} and ${to}, and the ledger has ${ledgerLength} entries`;
}

/** No acknowledged write is lost, no value that was read disappears, and no deleted key comes back. */
function* lostWrites(history: TagHistory, final: FinalState): Generator<string> {
  for (const { id, result } of acknowledged(history.appends))
    if (final.list[result! - 1] !== id)
      yield `append ${id} was acknowledged at position ${result} and is lost`;
  for (const { id, result } of acknowledged(history.transfers))
    if (final.ledger[result! - 1] !== id)
      yield `transfer ${id} was acknowledged at position ${result} and is lost`;
  for (const read of history.reads)
    if (read.some((id, at) => final.list[at] !== id)) yield `a read of ${read.length} elements is lost`;

  const counts = acknowledged(history.increments).map(({ result }) => result!);
  if (new Set(counts).size < counts.length || counts.some((count) => count > final.counter))
    yield `an acknowledged increment is lost: the counter is ${final.counter} after the replies ${counts}`;

  for (const [id, { set, ttlMs, deletion }] of history.keys) {
    // A DEL that replied 0 found the key missing already.
    const mayBeDeleted = deletion?.outcome === "unknown" || deletion?.result === 1;
    const mayBeGone = (ttlMs ?? Infinity) <= SHORT_TTL_MS || mayBeDeleted;
    if (deletion?.outcome === "acknowledged" && final.keys.has(id)) yield `deleted key ${id} is back`;
    if (set.outcome === "acknowledged" && !mayBeGone && !final.keys.has(id)) yield `key ${id} is lost`;
  }

  const delivered = [...poppedIds(history), ...final.queue];
  const found = new Set(delivered);
  if (found.size < delivered.length) yield "a popped element came back";
  const missing = acknowledged(history.pushes).filter(({ id }) => !found.has(id));
  // A pop without a reply may have removed one element.
  if (missing.length > history.pops.filter(({ outcome }) => outcome === "unknown").length)
    yield `pushed elements are lost: ${missing.map(({ id }) => id)}`;
}
