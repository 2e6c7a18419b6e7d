// The command table. It flattens the command families (groups of related commands) into rows, one per command
// or subcommand, with consecutive ids. The fields that every request needs are stored in typed arrays. Lookup
// works directly on the name's bytes in the request buffer, without creating a string.
//
// Commands and subcommands share one open-addressing hash table. A subcommand's hash includes the id of its
// container (parent) command. The hash ignores case by setting bit 5 of each byte. That also makes a few
// non-letters equal, so a match is confirmed byte by byte.
//
// `rename-command` creates a second table with the same rows under different names. As in Redis, replies and
// statistics still use the original names.
import { lowerAscii } from "../base/ascii.ts";
import { bytesOf } from "../base/byte-text.ts";
import type { Args } from "../engine/args.ts";
import { bitsOf } from "./flags.ts";
import { finderOf, type KeyFinder } from "./key-finders.ts";
import { isMovable, type KeyRange, rangeOf } from "./keyspec.ts";
import type { CommandSpec, Group } from "./row.ts";

/** Returned by `lookup` if no row matches. */
export const UNKNOWN = -1;

/** log2 of the number of cached names, and their maximum length. */
const RECENT_BITS = 8;
const MAX_RECENT_LENGTH = 8;

/** A script's first key follows the script and `numkeys`. */
const FIRST_SCRIPT_KEY = 3;

export interface RowFamily<C> {
  readonly group: Group;
  readonly rows: readonly C[];
}

export interface Row<C extends CommandSpec = CommandSpec> {
  /** Index into every per-row array of the table. */
  readonly id: number;
  readonly command: C;
  readonly group: Group;
  /** The name that COMMAND INFO shows, such as `get` or `client|kill`. */
  readonly fullName: string;
  readonly container: Row<C> | undefined;
  readonly subcommands: readonly Row<C>[];
}

export class CommandTable<C extends CommandSpec = CommandSpec> {
  /** All commands and subcommands, indexed by id. */
  readonly rows: readonly Row<C>[];
  /** The top-level commands, excluding those disabled by `rename-command`. */
  readonly commands: readonly Row<C>[];
  /** Flag bits (see flags.ts). */
  readonly flags: Uint32Array;
  readonly arity: Int16Array;
  /** The first key, last key and step of COMMAND INFO. A negative `lastKey` counts from the end. */
  readonly firstKey: Int16Array;
  readonly lastKey: Int16Array;
  readonly keyStep: Int16Array;
  /**
   * 1 if `firstKey`, `lastKey` and `keyStep` locate all keys, so that routing does not need the key specs.
   */
  readonly hasPlainKeys: Uint8Array;
  /** 1 if the command can have key arguments. */
  readonly hasKeys: Uint8Array;
  /** The argument index of the command's only key. 0 if it can have no key or several. */
  readonly onlyKey: Uint8Array;
  /** The argument index at which most requests have their first key, or 0. */
  readonly likelyKey: Uint8Array;
  /** The key finder for routing. If undefined, routing uses the key range above or the key specs. */
  readonly finders: readonly (KeyFinder | undefined)[];
  /** 1 if the command has subcommands. */
  readonly isContainer: Uint8Array;

  /**
   * The name that clients use for each row (for a subcommand, without the container). Undefined if the
   * command is disabled.
   */
  readonly #clientNames: readonly (string | undefined)[];
  readonly #byName = new Map<string, Row<C>>();
  /** All lower-case names concatenated, and the offset of each row's name. */
  readonly #names: Uint8Array;
  readonly #nameStart: Uint32Array;
  /** Case-folding mask for each byte of `#names`: 32 for a letter, 0 for a byte that must match exactly. */
  readonly #folds: Uint8Array;
  readonly #parent: Int16Array;
  /**
   * The hash table. Each entry is a row id + 1, or 0 if empty. Its size is a power of two, at least four
   * times the number of rows.
   */
  readonly #index: Uint16Array;
  /**
   * A direct-mapped cache of short command names, exactly as clients have spelled them. An entry has four words: the
   * last four bytes of the name, the bytes before those, the length, and the row id.
   */
  readonly #recent = new Int32Array(4 << RECENT_BITS);

  /**
   * @param callOf maps each command's original name to the lower-case name that clients use. Commands that
   * are missing from the map are disabled. Default: the original names.
   * @param original the table with the original names
   */
  constructor(
    private readonly families: readonly RowFamily<C>[],
    callOf?: ReadonlyMap<string, string>,
    private readonly original?: CommandTable<C>,
  ) {
    const rows: Row<C>[] = [];
    for (const { group, rows: commands } of families) {
      for (const command of commands) addRow(rows, command, group, undefined);
    }
    this.rows = rows;
    this.#clientNames = rows.map(({ command: { name }, container }) =>
      container === undefined && callOf !== undefined ? callOf.get(name) : name,
    );
    this.commands = rows.filter((row) => row.container === undefined && this.isCallable(row));
    this.flags = new Uint32Array(rows.map((row) => bitsOf(row.command.flags)));
    this.arity = new Int16Array(rows.map((row) => row.command.arity));
    const ranges = rows.map((row) => rangeOf(row.command.keys ?? []));
    this.firstKey = new Int16Array(ranges.map((range) => range.first));
    this.lastKey = new Int16Array(ranges.map((range) => range.last));
    this.keyStep = new Int16Array(ranges.map((range) => range.step));
    this.hasPlainKeys = new Uint8Array(
      rows.map(({ command, id }) => (hasPlainKeys(command, ranges[id]!) ? 1 : 0)),
    );
    this.hasKeys = new Uint8Array(rows.map(({ command }) => (command.keys?.length ? 1 : 0)));
    this.onlyKey = new Uint8Array(
      ranges.map(({ first, last }, id) =>
        this.hasPlainKeys[id] === 1 && last === first && first < Math.abs(this.arity[id]!) ? first : 0,
      ),
    );
    this.likelyKey = new Uint8Array(
      ranges.map(({ first }, id) => (rows[id]!.command.runs === undefined ? first : FIRST_SCRIPT_KEY)),
    );
    this.finders = rows.map(({ command }) => command.findKeys ?? finderOf(command.keys ?? []));
    this.isContainer = new Uint8Array(rows.map((row) => (row.subcommands.length > 0 ? 1 : 0)));
    const names = this.#clientNames.map((call) => call ?? "");
    this.#names = bytesOf(names.join(""));
    this.#parent = new Int16Array(rows.map((row) => row.container?.id ?? UNKNOWN));
    this.#folds = this.#names.map((byte) => (byte >= 97 && byte <= 122 ? 32 : 0));
    this.#nameStart = new Uint32Array(rows.length + 1);
    for (const [id, name] of names.entries()) this.#nameStart[id + 1] = this.#nameStart[id]! + name.length;
    this.#index = new Uint16Array(2 ** Math.ceil(Math.log2(rows.length * 4 + 1)));
    for (const row of rows) if (this.isCallable(row)) this.#insert(row);
  }

  /** Returns a table with the same rows under different names. See the constructor for `callOf`. */
  withNames(callOf: ReadonlyMap<string, string>): CommandTable<C> {
    return new CommandTable(this.families, callOf, this);
  }

  /** Returns true unless `rename-command` has disabled the command. */
  isCallable({ id, container }: Row): boolean {
    return this.#clientNames[container?.id ?? id] !== undefined;
  }

  /**
   * Looks up the command or subcommand whose name is at `ptr`.
   * @param container the id of the container command, or UNKNOWN to look up a top-level command
   * @returns the row id, or UNKNOWN
   */
  lookup(bytes: Uint8Array, ptr: number, length: number, container = UNKNOWN): number {
    const mask = this.#index.length - 1;
    for (let at = hashOf(bytes, ptr, length, container) & mask; ; at = (at + 1) & mask) {
      const id = this.#index[at]! - 1;
      if (id === UNKNOWN) return UNKNOWN;
      if (this.#parent[id] === container && this.#isNamed(id, bytes, ptr, length)) return id;
    }
  }

  /**
   * Looks up the row for a request: the subcommand's row if the request has a subcommand, otherwise the
   * command's row.
   * @param argv the request's arguments, starting at index `at`: for each argument, its offset in `bytes` and
   * its length
   * @returns the row id, or UNKNOWN if the command or subcommand is unknown (`refusal.ts` builds the error)
   */
  resolve(bytes: Uint8Array, argv: Uint32Array, at: number, count: number): number {
    const id = this.#lookupRecent(bytes, argv[at]!, argv[at + 1]!);
    if (id === UNKNOWN || count === 1 || this.isContainer[id] === 0) return id;
    return this.lookup(bytes, argv[at + 2]!, argv[at + 3]!, id);
  }

  #lookupRecent(bytes: Uint8Array, ptr: number, length: number): number {
    if (length === 0 || length > MAX_RECENT_LENGTH) return this.lookup(bytes, ptr, length);
    let low = 0;
    let high = 0;
    for (let i = 0; i < length; i++) {
      high = (high << 8) | (low >>> 24);
      low = (low << 8) | bytes[ptr + i]!;
    }
    const recent = this.#recent;
    const at = (Math.imul(low ^ (high << 1), 0x9e3779b1) >>> (32 - RECENT_BITS)) << 2;
    if (recent[at] !== low || recent[at + 1] !== high || recent[at + 2] !== length) {
      recent[at] = low;
      recent[at + 1] = high;
      recent[at + 2] = length;
      recent[at + 3] = this.lookup(bytes, ptr, length);
    }
    return recent[at + 3]!;
  }

  /**
   * Like `resolve`, but falls back to the original command names, which a master uses in its replication
   * stream.
   */
  resolveAny(bytes: Uint8Array, argv: Uint32Array, at: number, count: number): number {
    const id = this.resolve(bytes, argv, at, count);
    return id === UNKNOWN && this.original !== undefined ? this.original.resolve(bytes, argv, at, count) : id;
  }

  /** Like `resolve`, for the request that starts at argument `first`. */
  resolveArgs(args: Args, first = 0): number {
    const id = this.lookup(args.buffer, args.ptr(first), args.length(first));
    if (id === UNKNOWN || args.count === first + 1 || this.isContainer[id] === 0) return id;
    return this.lookup(args.buffer, args.ptr(first + 1), args.length(first + 1), id);
  }

  /** Returns the index of the key if a request with `count` arguments has exactly one, such as `DEL key`. Otherwise 0. */
  soleKeyAt(id: number, count: number): number {
    const only = this.onlyKey[id]!;
    if (only > 0) return only < count ? only : 0;
    return count === 2 && this.hasPlainKeys[id] === 1 && this.firstKey[id] === 1 ? 1 : 0;
  }

  /** Returns true if `count` arguments, including the command name, satisfy the command's arity. */
  acceptsCount(id: number, count: number): boolean {
    const arity = this.arity[id]!;
    return arity >= 0 ? count === arity : count >= -arity;
  }

  /**
   * Returns the row for the name that clients use, ignoring case. A subcommand is written as `client|kill`.
   */
  named(fullName: string): Row<C> | undefined {
    return this.#byName.get(lowerAscii(fullName));
  }

  /**
   * Returns the id of the row with this `fullName`, or UNKNOWN. Unlike `named`, this ignores `rename-command`. It scans
   * all rows, so call it once and keep the result.
   */
  idOf(fullName: string): number {
    return this.rows.find((row) => row.fullName === fullName)?.id ?? UNKNOWN;
  }

  #insert(row: Row<C>): void {
    const { id, container } = row;
    const call = this.#clientNames[id]!;
    const fullCall = container === undefined ? call : `${this.#clientNames[container.id]}|${call}`;
    if (this.#byName.has(fullCall)) throw new Error(`two rows are named ${fullCall}`);
    this.#byName.set(fullCall, row);
    const { length } = call;
    const mask = this.#index.length - 1;
    let at = hashOf(this.#names, this.#nameStart[row.id]!, length, row.container?.id ?? UNKNOWN) & mask;
    while (this.#index[at] !== 0) at = (at + 1) & mask;
    this.#index[at] = row.id + 1;
  }

  #isNamed(id: number, bytes: Uint8Array, ptr: number, length: number): boolean {
    const names = this.#names;
    const folds = this.#folds;
    const start = this.#nameStart[id]!;
    if (this.#nameStart[id + 1]! - start !== length) return false;
    for (let i = 0; i < length; i++) {
      if ((bytes[ptr + i]! | folds[start + i]!) !== names[start + i]) return false;
    }
    return true;
  }
}

function addRow<C extends CommandSpec>(
  rows: Row<C>[],
  command: C,
  group: Group,
  container: Row<C> | undefined,
): Row<C> {
  const fullName = container === undefined ? command.name : `${container.fullName}|${command.name}`;
  const subcommands: Row<C>[] = [];
  const row: Row<C> = { id: rows.length, command, group, fullName, container, subcommands };
  rows.push(row);
  for (const sub of command.subcommands ?? []) subcommands.push(addRow(rows, sub, group, row));
  return row;
}

function hasPlainKeys({ keys = [] }: CommandSpec, { first, last }: KeyRange): boolean {
  if (isMovable(keys)) return false;
  // With several specs, the keys count as plain if the specs merge into one contiguous range that covers all
  // of them.
  return keys.length < 2 || last < 0 || last - first + 1 === keys.length;
}

/**
 * Hashes the length and four case-folded bytes of a name, in constant time. For command names, this
 * distributes as evenly as hashing every byte.
 */
function hashOf(bytes: Uint8Array, ptr: number, length: number, container: number): number {
  if (length === 0) return 0;
  const last = ptr + length - 1;
  const first = (bytes[ptr]! | 32) + ((bytes[ptr + (length >> 2)]! | 32) << 8);
  const second = (bytes[ptr + (length >> 1)]! | 32) + ((bytes[last]! | 32) << 8);
  const hash = Math.imul(
    first ^ (second << 16) ^ Math.imul(length + (container << 6), 0x85ebca6b),
    0x9e3779b1,
  );
  return hash ^ (hash >>> 15);
}

/** Returns the name as a user types it, such as `CONFIG SET`. */
export const displayNameOf = ({ fullName }: Row): string => fullName.replace("|", " ").toUpperCase();

/** True if a command is useless or harmful on a connection that is shared, or that lasts for one request. */
export const usesConnectionState = ({ command, group }: Row): boolean =>
  command.usesConnectionState === true || group === "transactions" || command.flags.includes("no_auth");
