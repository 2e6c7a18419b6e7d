// Helpers for declaring commands: `family` groups related command table entries (rows), and the other
// functions build key specs, which describe where a command's keys are among its arguments.
import type { EngineCommand } from "../engine/exports.ts";
import type { Handler } from "./context.ts";
import type { KeyFlag, KeySpec } from "./keyspec.ts";
import type { CommandSpec, Group } from "./row.ts";
import type { CommandTable, RowFamily } from "./table.ts";

export interface Command extends CommandSpec {
  /**
   * The implementation: either an export of the engine (the WebAssembly module), which runs without any
   * TypeScript, or a handler, which can access server state. Pure container commands have none.
   */
  readonly run?: EngineCommand | Handler;
  /**
   * Handler for requests that the engine command in `run` has validated but cannot serve without blocking.
   */
  readonly blockingHandler?: Handler;
}

export type Family = RowFamily<Command>;

/** A table whose rows have handlers. Code that only describes or routes commands takes any `CommandTable`. */
export type RunnableTable = CommandTable<Command>;

export function family(group: Group, rows: readonly Command[]): Family {
  return { group, rows };
}

/** Returns a spec for one key at argument `index`. The command name is argument 0. */
export function keyAt(index: number, ...flags: readonly KeyFlag[]): KeySpec {
  return keysFrom(index, 0, 1, ...flags);
}

/**
 * Returns a spec for a range of keys that starts at `index`. `last` is relative to `index`, or to the end of
 * the request if negative (-1 is the last argument).
 */
export function keysFrom(index: number, last: number, step: number, ...flags: readonly KeyFlag[]): KeySpec {
  return { flags, begin: { index }, find: { range: [last, step, 0] } };
}

/** Returns a spec for `numkeys key [key ...]`, where `numkeys` is at `index`. */
export function keysCounted(index: number, ...flags: readonly KeyFlag[]): KeySpec {
  return { flags, begin: { index }, find: { keynum: [0, 1, 1] } };
}

/**
 * Returns a spec for keys that follow a keyword. With a `limit` of 2, only the first half of the remaining
 * arguments are keys, as in `STREAMS key [key ...] id [id ...]`.
 */
export function keysAfter(
  keyword: string,
  startFrom: number,
  [last, step, limit]: readonly [last: number, step: number, limit: number],
  ...flags: readonly KeyFlag[]
): KeySpec {
  return { flags, begin: { keyword, startFrom }, find: { range: [last, step, limit] } };
}

/**
 * Returns a spec for keys whose positions a spec cannot describe. The command's `findKeys` function locates
 * them.
 */
export function keysUnknown(...flags: readonly KeyFlag[]): KeySpec {
  return { flags, begin: "unknown", find: "unknown" };
}

/** Returns the spec with a note added, which COMMAND INFO shows. */
export function withNotes(spec: KeySpec, notes: string): KeySpec {
  return { ...spec, notes };
}
