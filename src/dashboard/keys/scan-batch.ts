// Runs one bounded step of a SCAN across masters.
import { bytesOf } from "../../base/byte-text.ts";
import { escapeBytes } from "../../base/key-text.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { ignoreErrorReply } from "../../client/errors.ts";
import { monotonicMs } from "../../io/clock.ts";
import { keyRef } from "./key-ref.ts";
import { arrayOf, askAboutKey, stringsOf } from "./key-requests.ts";
import type { KeyPage, Merged, NodeFailure } from "./model.ts";
import { type NamedNode, queryNodes } from "./node-queries.ts";
import { formatCursor, parseCursor } from "./scan-cursor.ts";

const CONCURRENT_MASTERS = 10;
/** The largest COUNT, which limits how long one SCAN occupies a node. */
const MAX_COUNT = 1000;
/** Limits the sum of COUNT per master and batch. */
const MAX_EXAMINED = 20_000;
/** After this time, a batch only finishes the requests that it has started. */
const BATCH_MS = 1000;

export interface ScanRequest<Item> {
  /** A byte string. */
  readonly pattern: string;
  readonly cursor: string | undefined;
  /** The approximate number of matching keys after which the batch ends. */
  readonly wanted: number;
  /** Converts one master's matching keys, which are byte strings, to items. */
  inspect(link: CommandLink, keys: readonly string[], node: string): Promise<readonly Item[]>;
}

export interface ScanBatch<Item> extends Merged<Item> {
  readonly matched: number;
  readonly cursor: string | undefined;
}

/** A master that fails is reported once and skipped for the rest of the scan, so that the scan always ends. */
export async function scanBatch<Item>(
  masters: readonly NamedNode[],
  request: ScanRequest<Item>,
): Promise<ScanBatch<Item>> {
  const { pattern, wanted } = request;
  const positions = parseCursor(masters, request.cursor);
  const waiting = masters.filter(({ name }) => positions.has(name));
  const endAtMs = monotonicMs() + BATCH_MS;
  const items: Item[] = [];
  const failures: NodeFailure[] = [];
  let matched = 0;
  while (waiting.length > 0) {
    const group = waiting.splice(0, CONCURRENT_MASTERS);
    const share = Math.ceil((wanted - matched) / group.length);
    const result = await queryNodes(group, async (link, { name }) => {
      const { keys, cursor } = await scanNode(link, positions.get(name)!, pattern, share, endAtMs);
      const found = await request.inspect(link, keys, name);
      matched += keys.length;
      if (cursor === "0") positions.delete(name);
      else positions.set(name, cursor);
      return found;
    });
    items.push(...result.items);
    failures.push(...result.failures);
    if (matched >= wanted || monotonicMs() >= endAtMs) break;
  }
  for (const { node } of failures) positions.delete(node);
  return { items, failures, matched, cursor: formatCursor(masters, positions) };
}

async function scanNode(
  link: CommandLink,
  from: string,
  pattern: string,
  wanted: number,
  endAtMs: number,
): Promise<{ keys: string[]; cursor: string }> {
  const keys = new Set<string>();
  let cursor = from;
  let examined = 0;
  do {
    const examinedPerMatch = (examined + 1) / (keys.size + 1);
    const count = Math.min(MAX_COUNT, Math.ceil((wanted - keys.size) * examinedPerMatch));
    const [next, found] = arrayOf(
      await link.askBytes("SCAN", cursor, "MATCH", bytesOf(pattern), "COUNT", count),
    );
    for (const key of stringsOf(found)) keys.add(key);
    cursor = String(next);
    examined += count;
  } while (cursor !== "0" && keys.size < wanted && examined < MAX_EXAMINED && monotonicMs() < endAtMs);
  return { keys: [...keys], cursor };
}

/** The type is `none` if the key was deleted after the scan, and `unknown` if the node refuses TYPE. */
export async function typedKey(
  link: CommandLink,
  key: string,
  node: string,
): Promise<KeyPage["items"][number]> {
  const type = await askAboutKey(link, "TYPE", bytesOf(key)).catch(ignoreErrorReply);
  return { ...keyRef(key, node), type: escapeBytes(String(type ?? "unknown")) };
}
