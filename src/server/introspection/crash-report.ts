// The report that is logged after an engine trap or an unexpected exception. It has the request, the build
// and the stack. Arguments and keys may be secret, so it shows only their sizes.
import { STATE_ARGV } from "../../../assembly/abi.ts";
import { type CommandTable, UNKNOWN } from "../../commands/table.ts";
import { Args } from "../../engine/args.ts";
import { chosenEngine, engineBytes } from "../../engine/binary.ts";
import { shapeText } from "../../engine/keyspace/value-types.ts";
import type { Memory } from "../../engine/memory.ts";
import { digest } from "../../io/hash.ts";
import { operatingSystem } from "../../io/process.ts";
import { runtime } from "../../io/runtime.ts";
import { framesOf } from "../../io/stack.ts";
import type { ClientConnection } from "../connections/client.ts";
import { VERSION } from "../../config/version.ts";

/** Exit code after an internal error: EX_SOFTWARE of sysexits.h. */
export const CRASH_EXIT_CODE = 70;

const MAX_ARGUMENT_SIZES = 32;
const MAX_STACK_LINES = 40;
const MAX_CAUSES = 4;

export interface CrashedNode {
  readonly memory: Memory;
  readonly table: CommandTable;
  readonly clients: { all(): Iterable<ClientConnection> };
}

/** Returns the lines to log. Changes nothing, and tolerates a corrupt keyspace. */
export function crashReport(node: CrashedNode, cause: unknown): readonly string[] {
  const stack = stackLines(cause); // must come first: see io/stack.ts
  return [
    "=== SLOTMESH BUG REPORT START: the node crashed; include every line up to the end marker ===",
    errorLine(cause),
    ...safeSection("Request", () => requestLines(node)),
    `Build: slotmesh ${VERSION}, ${chosenEngine()} engine ${digest("sha256", engineBytes())}, ${runtime}, ${operatingSystem()}`,
    ...safeSection("Memory", () => [`Memory: ${node.memory.bytes.length} bytes reserved by the engine`]),
    ...stack,
    "=== SLOTMESH BUG REPORT END: the node stops without saving ===",
  ];
}

function isTrap(cause: unknown): boolean {
  return causesOf(cause).some((each) => each instanceof WebAssembly.RuntimeError);
}

/** The only line that is logged with `crash-log-enabled no`. */
export function errorLine(cause: unknown): string {
  const kind = isTrap(cause) ? "engine trap" : "exception";
  return `Error: ${kind}, ${causesOf(cause).map(String).join("; caused by ")}`;
}

function causesOf(cause: unknown): readonly unknown[] {
  const causes: unknown[] = [cause];
  for (let last = cause; last instanceof Error && last.cause !== undefined && causes.length < MAX_CAUSES;) {
    last = last.cause;
    causes.push(last);
  }
  return causes;
}

function stackLines(cause: unknown): string[] {
  const lines: string[] = [];
  for (const each of causesOf(cause)) {
    lines.push("Stack:");
    const frames = each instanceof Error ? framesOf(each) : [];
    for (const frame of frames.slice(0, MAX_STACK_LINES)) lines.push(`  at ${frame}`);
  }
  return lines;
}

/** A failure in one section must not suppress the rest of the report. */
function safeSection(title: string, lines: () => readonly string[]): readonly string[] {
  try {
    return lines();
  } catch (error) {
    return [`${title}: unavailable, ${String(error)}`];
  }
}

/** Describes the running request, which is still in the argv table. */
function requestLines({ memory, table, clients }: CrashedNode): readonly string[] {
  const client = [...clients.all()].find(({ isRunning }) => isRunning);
  if (client === undefined) return ["Request: none, no client command was running"];
  const args = new Args(memory);
  const { count } = args;
  const { bytes, u32 } = memory;
  const id = count === 0 ? UNKNOWN : table.resolveAny(bytes, u32, memory.getU32(STATE_ARGV) >>> 2, count);
  const row = table.rows[id];
  const name = row === undefined ? "unknown command" : row.fullName;
  const sizes = Array.from({ length: Math.min(count, MAX_ARGUMENT_SIZES) }, (_, i) => args.length(i));
  const more = count > MAX_ARGUMENT_SIZES ? ` and ${count - MAX_ARGUMENT_SIZES} more` : "";
  const within = client.isExecuting ? ", inside EXEC" : "";
  const origin = client.isMaster ? "the master" : `client ${client.id}`;
  const head = `Request: ${name}${within}, from ${origin}, RESP${client.protocol}, database ${memory.database}`;
  return [
    head,
    `Arguments: ${count}, sizes in bytes: ${sizes.join(" ")}${more}`,
    ...safeSection("Key", () => keyLine(memory, args, row === undefined ? 0 : table.firstKey[id]!)),
  ];
}

/** Describes the value of the first key. */
function keyLine(memory: Memory, args: Args, index: number): readonly string[] {
  if (index <= 0 || index >= args.count) return [];
  const key = args.at(index);
  const slot = memory.slotOf(key);
  const shape = memory.wasm.inspect(slot, key.ptr, key.length);
  return [`Key: argument ${index}, slot ${slot}, ${shapeText(memory, shape)}`];
}
