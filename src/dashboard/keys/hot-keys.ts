// Runs HOTKEYS on several nodes and merges the results.
import type { CommandLink } from "../../client/command-link.ts";
import { isErrorReply } from "../../client/errors.ts";
import { MAX_HOT_KEYS } from "../../commands/hot-keys.ts";
import { after } from "../../io/clock.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import { keyRef } from "./key-ref.ts";
import type { HotKey, HotKeyQuery, HotKeyResults, RankedField } from "./model.ts";
import { type NamedNode, queryNodes } from "./node-queries.ts";

const START_TIME = "collection-start-time-unix-ms";
const RANKED_FIELDS: readonly RankedField[] = ["networkBytes", "cpuUs", "requests"];

export interface TrackOptions extends HotKeyQuery {
  /** A positive integer. */
  readonly seconds: number;
  /** Ends the tracking early. The result covers the time until then. */
  readonly signal?: AbortSignal | undefined;
}

/** The fields of HOTKEYS GET. Empty if the node has no results. */
type Report = ReadonlyMap<string, ReplyValue>;

/** Returns the results of each node's current or last tracking, sorted by CPU time. Changes nothing. */
export async function readHotKeys(nodes: readonly NamedNode[], query: HotKeyQuery): Promise<HotKeyResults> {
  const { items, failures } = await queryNodes(nodes, async (link, { name }) =>
    keysOf(await readReport(link), name, query),
  );
  return { ...merge(items, query), failures };
}

/**
 * Tracks hot keys on all nodes, and returns them sorted by CPU time. A node that is already tracking is left
 * alone and reported as a failure, because its totals cover a different period.
 */
export async function trackHotKeys(
  nodes: readonly NamedNode[],
  { seconds, signal, ...query }: TrackOptions,
): Promise<HotKeyResults> {
  // DURATION 0 would track forever.
  if (!Number.isInteger(seconds) || seconds < 1) throw new RangeError("seconds must be a positive integer");
  const started = await queryNodes(nodes, async (link, node) => {
    await startTracking(link, seconds);
    return [{ ...node, startTime: (await readReport(link)).get(START_TIME) }];
  });
  if (started.items.length > 0) await wait(seconds * 1000, signal);
  const { items, failures } = await queryNodes(started.items, async (link, { name, startTime }) => {
    const report = await readReport(link);
    if (report.get(START_TIME) !== startTime)
      throw new Error("the results were discarded by a restart or by another client");
    if (report.get("tracking-active") === 1) await askHotKeys(link, "STOP");
    return keysOf(report, name, query);
  });
  return { ...merge(items, query), failures: [...started.failures, ...failures] };
}

/** Returns the `count` keys with the highest `metric`, in descending order. */
export const hottest = (keys: readonly HotKey[], metric: RankedField, count: number): HotKey[] =>
  keys
    .filter((key) => key[metric] !== undefined)
    .toSorted((a, b) => b[metric]! - a[metric]!)
    .slice(0, count);

function merge(keys: readonly HotKey[], { withRequests }: HotKeyQuery): Omit<HotKeyResults, "failures"> {
  const kept = new Set(RANKED_FIELDS.flatMap((field) => hottest(keys, field, MAX_HOT_KEYS)));
  const items = [...kept].toSorted((a, b) => (b.cpuUs ?? -1) - (a.cpuUs ?? -1));
  if (!withRequests) return { items };
  const uncounted = new Set(keys.map(({ node }) => node));
  for (const { node, requests } of keys) if (requests !== undefined) uncounted.delete(node);
  return { items, uncountedNodes: [...uncounted] };
}

/** Tracks every metric that the node supports, so that a later reader can rank by any of them. */
async function startTracking(link: CommandLink, seconds: number): Promise<void> {
  const options = `COUNT ${MAX_HOT_KEYS} DURATION ${seconds}`;
  try {
    await askHotKeys(link, `START METRICS 3 CPU NET REQUESTS ${options}`);
  } catch (error) {
    if (!isErrorReply(error, "ERR METRICS")) throw error;
    await askHotKeys(link, `START METRICS 2 CPU NET ${options}`);
  }
}

async function askHotKeys(link: CommandLink, words: string): Promise<ReplyValue> {
  try {
    return await link.askBytes("HOTKEYS", ...words.split(" "));
  } catch (cause) {
    if (isErrorReply(cause, "ERR unknown command"))
      throw new Error("this server has no HOTKEYS command", { cause });
    if (isErrorReply(cause, "ERR hotkey tracking session already"))
      throw new Error("another client is already tracking hot keys", { cause });
    throw cause;
  }
}

async function readReport(link: CommandLink): Promise<Report> {
  const reply = await askHotKeys(link, "GET");
  const reports: readonly ReplyValue[] = Array.isArray(reply) ? reply : [];
  return fieldsOf(reports[0]);
}

function keysOf(report: Report, node: string, { withRequests }: HotKeyQuery): HotKey[] {
  const cpu = fieldsOf(report.get("by-cpu-time-us"));
  const network = fieldsOf(report.get("by-net-bytes"));
  const requests = fieldsOf(withRequests ? report.get("by-requests") : undefined);
  return Array.from(new Set([...cpu.keys(), ...network.keys(), ...requests.keys()]), (key) => ({
    ...keyRef(key, node),
    cpuUs: numberOf(cpu.get(key)),
    networkBytes: numberOf(network.get(key)),
    ...(withRequests && { requests: numberOf(requests.get(key)) }),
  }));
}

const numberOf = (value: ReplyValue | undefined): number | undefined =>
  typeof value === "number" ? value : undefined;

/** Resolves after `ms` milliseconds, or as soon as `signal` is aborted. */
function wait(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.stop();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = after(ms, end);
    signal?.addEventListener("abort", end);
    if (signal?.aborted === true) end();
  });
}
