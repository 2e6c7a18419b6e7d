// Finds the key arguments of a request and their access flags, for cluster routing and COMMAND GETKEYS. For
// most commands, the keys follow from three numbers: first key, last key and step. The remaining commands use
// their key specs, or a "finder" function where the specs are not sufficient.
import type { KeyPositions, Words } from "./key-finders.ts";
import type { KeySpec } from "./keyspec.ts";
import type { CommandTable } from "./table.ts";

/**
 * Fills `found` with the keys by which a request is routed. The request must be for command `id` and must
 * have passed the arity check. Shard channels (flagged `not_key`) are included, because they are routed by
 * slot too.
 *
 * Like Redis, routing prefers the command's finder, whereas COMMAND GETKEYS prefers the key specs. Routing
 * happens before the options are validated, and the two methods can return different keys for a malformed
 * request.
 * @returns false if the request is malformed, in which case `found` is empty
 */
export function findKeys(table: CommandTable, id: number, words: Words, found: KeyPositions): boolean {
  found.clear();
  const { keys = [] } = table.rows[id]!.command;
  const finder = table.finders[id];
  if (finder === undefined && table.hasPlainKeys[id] === 1)
    return addPlain(table, id, keys, words.count, found);
  if (finder === undefined ? followSpecs(keys, words, found) : finder(words, found)) return true;
  found.clear();
  return false;
}

/** Like `findKeys`, but tries the key specs first, as COMMAND GETKEYS does. */
export function findKeysBySpecs(table: CommandTable, id: number, words: Words, found: KeyPositions): boolean {
  found.clear();
  const { keys = [] } = table.rows[id]!.command;
  const isComplete = !keys.some(({ flags }) => flags.includes("variable_flags"));
  if (isComplete && keys.length > 0 && followSpecs(keys, words, found)) return true;
  found.clear();
  if (table.finders[id]?.(words, found) ?? keys.length === 0) return true;
  found.clear();
  return false;
}

/** Adds the keys given by the first key, last key and step, without allocating. */
function addPlain(
  table: CommandTable,
  id: number,
  keys: readonly KeySpec[],
  count: number,
  found: KeyPositions,
): boolean {
  if (keys.length === 0) return true;
  const first = table.firstKey[id]!;
  const step = table.keyStep[id]!;
  let last = table.lastKey[id]!;
  if (last < 0) last += count;
  if (last >= count || last < first || first >= count) return false;
  for (let at = first, n = 0; at <= last; at += step, n++) {
    found.add(at, keys[n < keys.length ? n : keys.length - 1]!.flags);
  }
  return true;
}

function followSpecs(specs: readonly KeySpec[], words: Words, found: KeyPositions): boolean {
  for (const spec of specs) {
    const first = beginOf(spec, words);
    if (first === undefined) return false;
    if (first === 0) continue; // the spec's keyword is absent
    if (!addFound(spec, first, words, found) || spec.flags.includes("incomplete")) return false;
  }
  return true;
}

/**
 * Returns the argument index at which a spec's keys begin: 0 if its keyword is absent, undefined if the
 * spec's position is "unknown".
 */
function beginOf({ begin }: KeySpec, words: Words): number | undefined {
  if (begin === "unknown") return undefined;
  if ("index" in begin) return begin.index;
  const { keyword, startFrom } = begin;
  const step = startFrom > 0 ? 1 : -1;
  const end = startFrom > 0 ? words.count - 1 : 1;
  const start = startFrom > 0 ? startFrom : words.count + startFrom;
  for (let at = start; (end - at) * step > 0; at += step) if (words.is(at, keyword)) return at + 1;
  return 0;
}

function addFound({ find, flags }: KeySpec, begin: number, words: Words, found: KeyPositions): boolean {
  if (find === "unknown") return false;
  let first = begin;
  let last: number;
  let step: number;
  if ("range" in find) {
    const [lastKey, stride, limit] = find.range;
    step = stride;
    if (lastKey >= 0) last = first + lastKey;
    else
      last =
        limit === 0 ? words.count + lastKey : first + Math.trunc((words.count - first) / limit) + lastKey;
  } else {
    const [countIndex, firstKey, stride] = find.keynum;
    step = stride;
    const count = first + countIndex < words.count ? words.integer(first + countIndex) : undefined;
    if (count === undefined || count < 0n) return false;
    first += firstKey;
    last = first + (Number(count) - 1) * step;
  }
  if (last >= words.count || last < first || first >= words.count) return false;
  for (let at = first; at <= last; at += step) found.add(at, flags);
  return true;
}
