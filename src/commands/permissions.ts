// Decides whether a user may run a request. The keys, channels and databases of a request derive from its command
// row. The server and the proxy both use this check.
import { databaseOfChannel } from "../acl/databases.ts";
import { READ, READ_WRITE, WRITE } from "../acl/pattern-set.ts";
import type { Selector } from "../acl/selector.ts";
import type { User } from "../acl/users.ts";
import { lowerAscii } from "../base/ascii.ts";
import type { Args } from "../engine/args.ts";
import { categorySetOf } from "./categories.ts";
import { flagBit } from "./flags.ts";
import { findKeysBySpecs } from "./getkeys.ts";
import { KeyPositions } from "./key-finders.ts";
import type { KeyFlag } from "./keyspec.ts";
import type { CommandTable, Row } from "./table.ts";

export interface Denial {
  readonly reason: "database" | "command" | "key" | "channel";
  /** Index of the denied key, channel or database. 0 if no argument names it, and for a command. */
  readonly index: number;
  /** The full name of the denied command, if the request's command only wraps it. */
  readonly wrapped?: string;
}

const DATABASE_DENIED: Denial = { reason: "database", index: 0 };
const COMMAND_DENIED: Denial = { reason: "command", index: 0 };
const ALL_KEYS_DENIED: Denial = { reason: "key", index: 0 };
/** The checks in the order in which they run. */
const STAGE = { database: 0, command: 1, key: 2, channel: 3 } as const;

/** In `#accessOf`: the command has several kinds of keys, none, channels or other databases. */
const OTHER_KEYS = -1;
const DATA_CATEGORIES = ["keyspace", "read", "write", "search"] as const;

export class PermissionCheck {
  /** By command id, the most access that the command can need to a sole key. */
  readonly #accessOf: Int8Array;
  readonly #keys = new KeyPositions();
  /** By command id, whether the command uses the selected database. Filled on demand. */
  readonly #usesSelected: boolean[] = [];

  /** @param databaseCount the `databases` directive, if it is known */
  constructor(
    private readonly table: CommandTable,
    private readonly databaseCount = Infinity,
  ) {
    this.#accessOf = Int8Array.from(
      table.rows,
      ({ command: { keys, channels, databases, wraps, readsKey } }) =>
        keys?.length !== 1 || channels !== undefined || databases !== undefined || wraps !== undefined
          ? OTHER_KEYS
          : accessFor(keys[0]!.flags) | (readsKey === undefined ? 0 : READ),
    );
  }

  /** Returns undefined if the request is allowed while `database` is selected. */
  denial(user: User, database: number, id: number, args: Args): Denial | undefined {
    const at = user.rules.selectors[0].allowsDatabase(database) ? this.table.soleKeyAt(id, args.count) : 0;
    if (at > 0 && this.allowsSoleKey(user, id, args.buffer, args.ptr(at), args.length(at))) return undefined;
    return this.#denialOfAllSelectors(user, database, this.table.rows[id]!, args);
  }

  /**
   * The check for most requests: they have one key, and the root selector allows them. False is not a denial. The
   * caller must check that the root selector allows the selected database.
   */
  allowsSoleKey(user: User, id: number, bytes: Uint8Array, ptr: number, length: number): boolean {
    const { commands, keys } = user.rules.selectors[0];
    const access = this.#accessOf[id]!;
    return access !== OTHER_KEYS && commands.allowed[id] === 1 && keys.allows(bytes, ptr, length, access);
  }

  /** True if a selector allows the request and may read every key, as the patterns of SORT require. */
  canReadAllKeys(user: User, database: number, id: number, args: Args): boolean {
    const row = this.table.rows[id]!;
    this.#findKeys(row, args);
    return user.rules.selectors.some(
      (selector) =>
        selector.keys.includes("*", READ) && this.#denialOf(selector, database, row, args) === undefined,
    );
  }

  /** If all selectors deny the request, returns the denial of the selector that allows most of it. */
  #denialOfAllSelectors(user: User, database: number, row: Row, args: Args): Denial | undefined {
    this.#findKeys(row, args);
    let furthest = DATABASE_DENIED;
    for (const selector of user.rules.selectors) {
      const denial = this.#denialOf(selector, database, row, args);
      if (denial === undefined) return undefined;
      if ((STAGE[denial.reason] - STAGE[furthest.reason] || denial.index - furthest.index) > 0)
        furthest = denial;
    }
    return furthest;
  }

  #findKeys({ id, command }: Row, args: Args): void {
    // A `not_key` spec describes shard channels.
    if (command.keys?.[0]?.flags.includes("not_key") !== false) return this.#keys.clear();
    // `redis.acl_check_cmd` accepts an incomplete request, for which a finder would read missing arguments.
    if (!this.table.acceptsCount(id, args.count)) return this.#findFirstKey(id, args);
    // The specs do not match a request that omits optional keys.
    if (!findKeysBySpecs(this.table, id, args, this.#keys) && this.table.hasPlainKeys[id] === 1)
      this.#findFirstKey(id, args);
    // A spec stops at the first occurrence of its keyword, but the command may use a later one, as in
    // `GEORADIUS ... STORE allowed STORE forbidden`. The finder reads the options like the command.
    command.findKeys?.(args, this.#keys);
  }

  #findFirstKey(id: number, args: Args): void {
    const at = this.table.firstKey[id]!;
    this.#keys.clear();
    if (at > 0 && at < args.count) this.#keys.add(at, this.table.rows[id]!.command.keys![0]!.flags);
  }

  #databaseDenial(allowed: ReadonlySet<number>, selected: number, row: Row, args: Args): Denial | undefined {
    const { databases, channels } = row.command;
    const exists = (database = -1): boolean => database >= 0 && database < this.databaseCount;
    if (databases === "all")
      return [...allowed].filter(exists).length === this.databaseCount ? undefined : DATABASE_DENIED;
    if (typeof databases === "function") {
      const indexes = databases(args).filter((index) => index < args.count);
      const index = indexes.find((each) => !allowed.has(args.number(each) ?? -1));
      // If a database does not exist, the command itself fails.
      if (index !== undefined && indexes.every((each) => exists(args.number(each))))
        return { reason: "database", index };
    }
    // PUBLISH must not forge the keyspace notifications of another database.
    const named = channels === "first" && args.count > 1 ? databaseOfChannel(args.latin1(1)) : undefined;
    if (named !== undefined && !allowed.has(named)) return { reason: "database", index: 1 };
    if (allowed.has(selected)) return undefined;
    this.#usesSelected[row.id] ??= usesSelectedDatabase(row);
    return this.#usesSelected[row.id] ? DATABASE_DENIED : undefined;
  }

  #denialOf(selector: Selector, database: number, row: Row, args: Args): Denial | undefined {
    const denial = selector.databases && this.#databaseDenial(selector.databases, database, row, args);
    if (denial !== undefined) return denial;
    const isAlwaysAllowed = (this.table.flags[row.id]! & flagBit.no_auth) !== 0;
    const isAllowed = isAlwaysAllowed || allowsCommand(selector, row.id, args);
    if (!isAllowed && row.command.needsNoPermission?.(args) !== true) return COMMAND_DENIED;
    const wrapped = wrappedRow(this.table, row, args);
    if (wrapped !== undefined && !allowsCommand(selector, wrapped.id, args))
      return { ...COMMAND_DENIED, wrapped: wrapped.fullName };
    if (row.command.needsAllKeys === true && !selector.keys.includes("*", READ_WRITE)) return ALL_KEYS_DENIED;
    const found = this.#keys;
    for (let n = 0; n < found.count; n++) {
      const index = found.position(n);
      const access = accessFor(found.flags(n)) | (row.command.readsKey?.(args, index) === true ? READ : 0);
      if (!selector.keys.allows(args.buffer, args.ptr(index), args.length(index), access))
        return { reason: "key", index };
    }
    return channelDenial(selector, row, args);
  }
}

/** True if the selector allows the command, and all databases if the command needs them. */
export const allowsRow = ({ commands, databases }: Selector, { id, command }: Row): boolean =>
  commands.allowed[id] === 1 && (command.databases !== "all" || databases === undefined);

/** Returns the row of the other command that a request runs, if any. */
export function wrappedRow(table: CommandTable, { command }: Row, args: Args): Row | undefined {
  const name = command.wraps?.(args);
  return name === undefined ? undefined : table.rows[table.idOf(name)];
}

function usesSelectedDatabase(row: Row): boolean {
  const { keys, databases } = row.command;
  if (keys?.[0]?.flags.includes("not_key") === false) return true;
  if (databases !== undefined) return databases === "selected";
  const categories = categorySetOf(row);
  return DATA_CATEGORIES.some((category) => categories.has(category));
}

function allowsCommand({ commands }: Selector, id: number, args: Args): boolean {
  if (commands.allowed[id] === 1) return true;
  if (args.count < 2) return false;
  for (const word of commands.firstArgumentsOf(id))
    if (word.length === args.length(1) && lowerAscii(word) === lowerAscii(args.latin1(1))) return true;
  return false;
}

function channelDenial({ channels }: Selector, { command }: Row, args: Args): Denial | undefined {
  if (command.channels === undefined || channels.allowsAll) return undefined;
  const end = command.channels === "first" ? Math.min(2, args.count) : args.count;
  for (let index = 1; index < end; index++) {
    const isAllowed =
      command.channels === "patterns"
        ? channels.patterns.some(({ text }) => args.equals(index, text))
        : channels.allows(args.buffer, args.ptr(index), args.length(index), READ_WRITE);
    if (!isAllowed) return { reason: "channel", index };
  }
  return undefined;
}

function accessFor(flags: readonly KeyFlag[]): number {
  let access = 0;
  for (const flag of flags) {
    if (flag === "access") access |= READ;
    else if (flag === "insert" || flag === "update" || flag === "delete") access |= WRITE;
  }
  return access;
}
