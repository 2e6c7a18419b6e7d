// Wraps the exports of the debug build of the engine (the WebAssembly module that contains the keyspace), so
// that an integrity check runs after each call that may have changed a value.
import { isCommand, type Exports } from "./exports.ts";

/** Exports that exist only in the debug build. */
export interface Checks {
  /** Records the current request before it runs. */
  noteRequest(): void;
  /** Checks that the request is unmodified, and validates the keys that its arguments name. */
  checkRequest(): void;
  /**
   * `noteBytes` is called before the engine reads caller-owned bytes. `checkBytes` is called afterwards, and
   * checks that the bytes are unmodified.
   */
  noteBytes(ptr: number, length: number): void;
  checkBytes(ptr: number, length: number): void;
  /** Lets `count` more allocations succeed, and fails the rest. A negative count ends the failures. */
  failAllocationsAfter(count: number): void;
  /** Validates one key of the selected database. */
  checkKey(key: number, length: number): void;
  /** Validates a few keys. Each call continues where the previous call stopped. */
  checkSome(): void;
  /** Validates all data. */
  checkAll(): void;
  /** Changes whenever a command modifies a key. Expiry and eviction do not count. */
  modificationCount(): number;
  countModification(): void;
  /** Starts a defragmentation pass that moves every small block. */
  beginFullDefrag(): void;
  /** Returns the size of the blocks that the pass has not moved. */
  quarantinedBytes(): number;
  /** Moves every large block that compaction can move, and returns their number. */
  moveLargeBlocks(): number;
}

/** Exports with which a handler modifies a key, each with the lowest result that means a modification. */
const MODIFIED_FROM: Readonly<Record<string, number>> = {
  setString: 0,
  setField: 0,
  setList: 0,
  setExpiry: 1,
  deleteKey: 1,
  moveKey: 1,
  renameKey: 1,
  copyKey: 1,
  rdbStore: 1,
  seriesConfigure: 1,
  seriesLink: 1,
  seriesUnlink: 1,
};

/**
 * Exports that modify the keys passed to them, with the parameter index of each key's address. The key's
 * length is the next parameter.
 */
const BY_KEY: Readonly<Record<string, readonly number[]>> = {
  setString: [0],
  setField: [0],
  setExpiry: [0],
  setList: [0],
  collectionOf: [0],
  moveKey: [0],
  renameKey: [0, 2],
  copyKey: [0, 3],
};

/**
 * Exports that read RDB-encoded input, with the parameter index of the input's address. The input's length is
 * the next parameter.
 */
const READING: Readonly<Record<string, number>> = {
  rdbCheckPayload: 0,
  rdbExpand: 0,
  rdbFeed: 1,
  rdbFeedBytes: 1,
  rdbFeedText: 1,
  rdbLoadKeys: 0,
};

/** Exports that may modify any key. */
const MODIFYING_ANY_KEY = new Set([
  "compact",
  "defrag",
  "dropMoved",
  "evict",
  "expireCycle",
  "expireFieldsCycle",
  "flushSlot",
  "moveSlot",
  "rdbStore",
  "releaseWaiting",
]);

type Call = (...args: number[]) => unknown;

/**
 * Returns the exports with checks added. A call that fails a check throws an error with the assertion text
 * and its location in assembly/.
 */
export function withChecks(exports: Exports): Exports {
  const checks = exports as Exports & Checks;
  const all = Object.entries(exports).map(([name, value]): [string, unknown] => {
    // Lua calls `runDirectCall` through its function table, which cannot store a wrapper.
    if (typeof value !== "function" || name === "runDirectCall") return [name, value];
    const call = countingModifications(checks, value as Call, MODIFIED_FROM[name]);
    if (value.length === 0) {
      const checkedCall = wrapCall(checks.noteRequest, call, checks.checkRequest);
      return [name, () => (isCommand(name) ? checkedCall() : call())];
    }
    const read = READING[name];
    if (read !== undefined)
      return [name, wrapCall(at(read, checks.noteBytes), call, at(read, checks.checkBytes))];
    if (MODIFYING_ANY_KEY.has(name)) return [name, wrapCall(nothing, call, checks.checkSome)];
    const keys = BY_KEY[name];
    if (keys === undefined) return [name, call];
    const checkEach = keys.map((key) => at(key, checks.checkKey));
    return [name, wrapCall(nothing, call, (...args) => checkEach.forEach((check) => check(...args)))];
  });
  return { ...Object.fromEntries(all), ...checkedTable() } as unknown as Exports;
}

/**
 * Returns a JavaScript replacement for the function table. The wrapped functions are not WebAssembly
 * functions, so the real table cannot store them.
 */
function checkedTable(): object {
  const functions: (() => number)[] = [];
  return {
    table: {
      grow: (count: number) => (functions.length += count) - count,
      set: (index: number, run: () => number) => (functions[index] = run),
    },
    runCommand: (index: number) => functions[index]!(),
  };
}

function countingModifications(checks: Checks, call: Call, modifiedFrom: number | undefined): Call {
  if (modifiedFrom === undefined) return call;
  return (...args) => {
    const result = call(...args) as number;
    if (result >= modifiedFrom) checks.countModification();
    return result;
  };
}

const nothing = (): void => {};

/**
 * Returns a function that takes the arguments of an engine call, and passes two of them to `check`: the
 * address at `index` and the length at `index + 1`.
 */
function at(index: number, check: (ptr: number, length: number) => void): (...args: number[]) => void {
  return (...args) => check(args[index]!, args[index + 1]!);
}

function wrapCall(before: (...args: number[]) => void, call: Call, after: (...args: number[]) => void): Call {
  return (...args) => {
    before(...args);
    const result = call(...args);
    after(...args);
    return result;
  };
}

/**
 * Builds the error for a failed assertion in the debug engine. `message` and `file` are addresses of strings
 * in the engine's memory.
 */
export function failedAssertion(bytes: Uint8Array, message: number, file: number, line: number): Error {
  const text = (ptr: number): string => (ptr === 0 ? "assertion failed" : textAt(bytes, ptr));
  return new Error(`engine assertion: ${text(message)} (${text(file)}:${line})`);
}

/** Decodes an AssemblyScript string: UTF-16, preceded by its length in bytes. */
export function textAt(bytes: Uint8Array, ptr: number): string {
  const view = new DataView(bytes.buffer);
  return new TextDecoder("utf-16le").decode(bytes.subarray(ptr, ptr + view.getUint32(ptr - 4, true)));
}
