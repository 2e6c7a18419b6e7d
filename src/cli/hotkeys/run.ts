// Implements `slotmesh hotkeys`: tracks hot keys on all nodes and prints one merged list.
import { count } from "../../base/numbers.ts";
import { MAX_HOT_KEYS, MAX_TRACKING_SECONDS } from "../../commands/hot-keys.ts";
import { hottest, readHotKeys, trackHotKeys, type TrackOptions } from "../../dashboard/keys/hot-keys.ts";
import type { HotKeyResults, RankedField } from "../../dashboard/keys/model.ts";
import type { NamedNode } from "../../dashboard/keys/node-queries.ts";
import { exit, exitAtEnd, onSignal, print, printError } from "../../io/process.ts";
import { onOutputClosed } from "../../io/terminal.ts";
import { INTERRUPTED } from "../command-line/commands.ts";
import { readEntry } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { findNodes } from "./nodes.ts";
import { hotKeysJson, hotKeysTable } from "./texts.ts";

const FIELDS: Readonly<Record<string, RankedField>> = {
  cpu: "cpuUs",
  net: "networkBytes",
  requests: "requests",
};
const UNCOUNTED = "this node did not count requests; use --by net or --by cpu";

/** @param args the arguments after `hotkeys`, as byte strings (one character per byte) */
export async function runHotKeys(args: readonly string[]): Promise<void> {
  onOutputClosed(() => exit(0));
  exitAtEnd(await showHotKeys(new Flags("hotkeys", args)));
}

/** Returns the exit status. */
async function showHotKeys(flags: Flags): Promise<number> {
  if (flags.words.length > 1) throw usageError("hotkeys", "expected at most one address");
  if (flags.has("existing") && flags.has("duration"))
    throw usageError("hotkeys", "--existing and --duration cannot be used together");
  const seconds = positiveInteger(flags, "duration", MAX_TRACKING_SECONDS) ?? 5;
  const limit = positiveInteger(flags, "count", MAX_HOT_KEYS) ?? 10;
  const field = FIELDS[flags.value("by") ?? "cpu"]!;
  const { nodes, unreachable, ...layout } = await findNodes(await readEntry(flags, flags.words[0]));

  const interrupt = new AbortController();
  onSignal("SIGINT", () => interrupt.abort());
  const options = { seconds, signal: interrupt.signal, withRequests: field === "requests" };
  const found = await (flags.has("existing") ? readHotKeys : track)(nodes, options);

  const items = hottest(found.items, field, limit);
  const uncounted = (found.uncountedNodes ?? []).map((node) => ({ node, reason: UNCOUNTED }));
  const failures = [...unreachable, ...found.failures, ...uncounted];
  print((flags.has("json") ? hotKeysJson : hotKeysTable)({ items, failures, ...layout }));
  for (const { node, reason } of failures)
    printError(`slotmesh hotkeys: no results from ${node}: ${reason}\n`);
  if (interrupt.signal.aborted) return INTERRUPTED;
  return failures.length === 0 ? 0 : 1;
}

function track(nodes: readonly NamedNode[], options: TrackOptions): Promise<HotKeyResults> {
  const { seconds } = options;
  printError(`Tracking ${count(nodes.length, "node")} for ${seconds} s. Ctrl-C shows the results so far.\n`);
  return trackHotKeys(nodes, options);
}

function positiveInteger(flags: Flags, name: string, max: number): number | undefined {
  const text = flags.text(name);
  if (text === undefined) return undefined;
  if (!/^[1-9]\d*$/.test(text) || Number(text) > max)
    throw usageError("hotkeys", `--${name} must be an integer from 1 to ${max}, not ${text}`);
  return Number(text);
}
