// Verifies a history against the statements in docs/contributors/simulator.md.
import {
  acknowledged,
  type FilterRead,
  type FilterState,
  type FinalState,
  type KeyHistory,
  type ListRead,
  type SeriesPair,
  SHORT_TTL_MS,
  type StoredValues,
  type TagHistory,
  valueOf,
  type Write,
} from "./history.ts";
import { closedSumsOf, idsOf, sampleOf, SERIES_NAMES } from "./series.ts";

/** Returns the violated promises for one hash tag. */
export function check(history: TagHistory, final: FinalState): string[] {
  const problems = [...inventedData(history, final), ...inventedSeries(history, final)];
  // An interrupted key-by-key migration can leave each key of the slot at a different point in its history.
  // The keys of a pinned database never move one by one.
  if (!history.wasInterrupted || history.isPinned)
    problems.push(
      ...partialTransfers(history, final),
      ...missedConflicts(history),
      ...wrongSums(history, final),
    );
  if (!history.wasInterrupted && history.isDurable)
    problems.push(
      ...lostWrites(history, final),
      ...lostElements(history, final),
      ...lostItems("Bloom filter", history.additions, history.filterReads, final.filter),
      ...lostItems("cuckoo filter", history.insertions, history.cuckooReads, final.cuckoo),
      ...lostSamples(history, final),
      ...staleReads("list", history.reads),
      ...staleReads("JSON array", history.entryReads),
    );
  const name = history.isPinned ? `database ${history.database}` : `{${history.tag}}`;
  return problems.map((problem) => `${name} in slot ${history.slot}: ${problem}`);
}

const mayHaveRun = (writes: readonly Write[]): Write[] =>
  writes.filter(({ outcome }) => outcome !== "rejected");
const poppedIds = (history: TagHistory): number[] =>
  acknowledged(history.pops).flatMap(({ result }) => result ?? []);

/** Nothing is duplicated or invented, and a rejected write has no effect. */
function* inventedData(history: TagHistory, final: FinalState): Generator<string> {
  for (const list of [final.list, ...history.reads.map(({ ids }) => ids)])
    yield* inventedElements("the list", list, history.appends);
  yield* inventedElements("the ledger", final.ledger, history.transfers);
  yield* inventedElements("the queue", final.queue, history.pushes);
  yield* inventedElements("the popped elements", [...new Set(poppedIds(history))], history.pushes);
  const increments = mayHaveRun(history.increments).length;
  if (final.counter > increments)
    yield `the counter is ${final.counter} after at most ${increments} increments`;
  yield* inventedElements("the jobs", final.jobs, history.jobs);
  yield* inventedValues("key", history.keys, final.keys);
  yield* inventedValues("field", history.fields, final.fields);
  yield* inventedValues("member", history.members, final.members);
  yield* inventedValues("vector", history.vectors, final.vectors);
  const { entries, count } = final.document;
  for (const ids of [entries, ...history.entryReads.map((read) => read.ids)])
    yield* inventedElements("the JSON array", ids, history.entries);
  if (count !== entries.length) yield `the JSON document has ${entries.length} entries but counts ${count}`;
  yield* inventedItems("Bloom filter", history.additions, final.filter);
  yield* inventedItems("cuckoo filter", history.insertions, final.cuckoo);
}

/** A false positive looks like an invented item, so only the count can be checked. */
function* inventedItems(noun: string, writes: readonly Write[], { count }: FilterState): Generator<string> {
  const additions = mayHaveRun(writes).length;
  if (count > additions) yield `the ${noun} has ${count} items after at most ${additions} additions`;
}

/** A selection by labels shows each series once, and no sample is duplicated or invented. */
function* inventedSeries(history: TagHistory, final: FinalState): Generator<string> {
  for (const { keys } of history.seriesReads) {
    const unseen = new Set(SERIES_NAMES.map((name) => history.key(name)));
    if (!keys.every((key) => unseen.delete(key))) yield `a selection by labels returned the series ${keys}`;
  }
  for (const pair of [final.series, ...history.seriesReads]) {
    yield* inventedElements("the series", idsOf(pair), history.samples);
    for (const [timeMs, id] of pair.samples)
      if (timeMs !== sampleOf(id)[0]) yield `sample ${id} has the wrong timestamp ${timeMs}`;
  }
}

function* inventedValues(
  noun: string,
  written: ReadonlyMap<number, KeyHistory>,
  stored: StoredValues,
): Generator<string> {
  for (const [id, { value, ttlMs }] of stored) {
    const key = written.get(id);
    if (key === undefined || key.set.outcome === "rejected")
      yield `${noun} ${id} exists but was never written`;
    else if (value !== valueOf(id)) yield `${noun} ${id} has a value that was never written`;
    else if (key.ttlMs !== undefined && key.ttlMs <= SHORT_TTL_MS) yield `${noun} ${id} has not expired`;
    else if (key.ttlMs === undefined ? ttlMs !== -1 : ttlMs < 0)
      yield `${noun} ${id} has a wrong TTL of ${ttlMs}`;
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
  for (const { from, to, ledgerLength } of history.mayLackMovedKeys
    ? history.balances
    : [...history.balances, last])
    if (from + to !== 0 || to !== ledgerLength)
      yield `a transfer is partial: the accounts are ${from} and ${to}, and the ledger has ${ledgerLength} entries`;
}

/** The destination of the rule has the sum of each closed bucket of the source. */
function* wrongSums(history: TagHistory, final: FinalState): Generator<string> {
  const pairs: SeriesPair[] = history.seriesReads.filter(({ mayLackMovedKeys }) => !mayLackMovedKeys);
  if (!history.mayLackMovedKeys) pairs.push(final.series);
  for (const { samples, sums } of pairs) {
    const expected = closedSumsOf(samples).join(" ");
    if (sums !== undefined && sums.join(" ") !== expected)
      yield `the rule's destination has the sums [${sums.join(" ")}] instead of [${expected}]`;
  }
}

/** EXEC fails if a watched key has changed, also on another node. */
function* missedConflicts(history: TagHistory): Generator<string> {
  for (const [{ id, result }, length] of history.watchedLengths)
    if (result !== undefined && result !== length + 1)
      yield `transfer ${id} watched a ledger of ${length} entries, but became entry ${result}`;
}

/** No acknowledged write is lost, no value that was read disappears, and no deleted key comes back. */
function* lostWrites(history: TagHistory, final: FinalState): Generator<string> {
  yield* lostAppends("append", history.appends, history.reads, final.list);
  yield* lostAppends("transfer", history.transfers, [], final.ledger);
  yield* lostAppends("JSON entry", history.entries, history.entryReads, final.document.entries);

  const counts = acknowledged(history.increments).map(({ result }) => result!);
  if (new Set(counts).size < counts.length || counts.some((count) => count > final.counter))
    yield `an acknowledged increment is lost: the counter is ${final.counter} after the replies ${counts}`;

  yield* lostValues("key", history.keys, final.keys);
  yield* lostValues("field", history.fields, final.fields);
  yield* lostValues("member", history.members, final.members);
  yield* lostValues("vector", history.vectors, final.vectors);
}

function* lostAppends(
  noun: string,
  appends: readonly Write[],
  reads: readonly ListRead[],
  list: readonly number[],
): Generator<string> {
  for (const { id, result } of acknowledged(appends))
    if (list[result! - 1] !== id) yield `${noun} ${id} was acknowledged at position ${result} and is lost`;
  for (const { ids: read } of reads)
    if (read.some((id, at) => list[at] !== id))
      yield `a read of ${read.length} elements is lost, up to ${noun} ${read.at(-1)}`;
}

function* lostValues(
  noun: string,
  written: ReadonlyMap<number, KeyHistory>,
  stored: StoredValues,
): Generator<string> {
  for (const [id, { set, ttlMs, deletion }] of written) {
    // A DEL that replied 0 found the key missing already.
    const mayBeDeleted = deletion?.outcome === "unknown" || deletion?.result === 1;
    const mayBeGone = (ttlMs ?? Infinity) <= SHORT_TTL_MS || mayBeDeleted;
    if (deletion?.outcome === "acknowledged" && stored.has(id)) yield `deleted ${noun} ${id} is back`;
    if (set.outcome === "acknowledged" && !mayBeGone && !stored.has(id)) yield `${noun} ${id} is lost`;
  }
}

/** Each pushed element is delivered once or stays in its list. */
function* lostElements(history: TagHistory, final: FinalState): Generator<string> {
  for (const { id } of acknowledged(history.jobs))
    if (!final.jobs.includes(id)) yield `job ${id} is lost, although its consumer had closed before the push`;

  const delivered = [...poppedIds(history), ...final.queue];
  const found = new Set(delivered);
  if (found.size < delivered.length) yield "a popped element came back";
  const missing = acknowledged(history.pushes).filter(({ id }) => !found.has(id));
  // A pop without a reply may have removed one element, but only until the server saw its client close.
  // Pair the latest push with the latest such pop, and so on.
  const closesAtMs = history.pops
    .flatMap(({ connection }) => connection?.closeSeenAtMs ?? [])
    .toSorted((a, b) => b - a);
  if (missing.toReversed().some(({ sentAtMs }, rank) => sentAtMs >= (closesAtMs[rank] ?? 0)))
    yield `pushed elements are lost: ${missing.map(({ id }) => id)}`;
}

/** A filter has no false negatives, and counts each addition that it reported as new. */
function* lostItems(
  noun: string,
  writes: readonly Write[],
  reads: readonly FilterRead[],
  filter: FilterState,
): Generator<string> {
  const additions = acknowledged(writes);
  for (const { id } of additions) if (!filter.ids.includes(id)) yield `item ${id} of the ${noun} is lost`;
  const count = additions.filter(({ result }) => result === 1).length;
  if (filter.count < count) yield `the ${noun} counts ${filter.count} of ${count} new items`;
  yield* missedItems(noun, reads);
}

function* missedItems(noun: string, reads: readonly FilterRead[]): Generator<string> {
  for (const { missingIds, isFromReplacedMaster } of reads)
    if (missingIds.length > 0 && !isFromReplacedMaster)
      yield `a read of the ${noun} missed the items ${missingIds}`;
}

/** No acknowledged sample is lost, and the source never appears without its destination. */
function* lostSamples(history: TagHistory, { series }: FinalState): Generator<string> {
  const stored = new Set(idsOf(series));
  for (const { id } of acknowledged(history.samples)) if (!stored.has(id)) yield `sample ${id} is lost`;
  for (const { samples, sums } of [series, ...history.seriesReads])
    if (samples.length > 0 && sums === undefined) yield "the rule's destination is missing";
  yield* missedItems("series", history.seriesReads);
}

/** A read returns every append that was acknowledged before the read was sent. */
function* staleReads(noun: string, reads: readonly ListRead[]): Generator<string> {
  for (const { ids, acknowledgedLength, isFromReplacedMaster } of reads)
    if (ids.length < acknowledgedLength && !isFromReplacedMaster)
      yield `a read returned ${ids.length} of ${acknowledgedLength} acknowledged elements of the ${noun}`;
}
