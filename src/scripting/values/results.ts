// Converts a script's return value to a RESP reply. Numbers are truncated to integers, true becomes 1, and
// false and nil become null. A table becomes an array that ends at its first nil, unless one of these fields
// selects another reply type: err, ok, double, big_number, verbatim_string, map or set.
import { beforeNul, byteText } from "../../base/byte-text.ts";
import type { Memory } from "../../engine/memory.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { toInt64 } from "../libraries/arguments.ts";
import { Values } from "../libraries/values.ts";
import { LUA_TBOOLEAN, LUA_TNUMBER, LUA_TSTRING, LUA_TTABLE, type Pointer } from "../lua/c-api.ts";
import type { Lua } from "../lua/lua.ts";
import { lineText, withoutTrailingBreaks } from "./line-text.ts";

/**
 * Free Lua stack slots required before a nested value is converted. The conversion needs four. Redis keeps
 * one more value on the stack, so requiring a fifth slot gives the same nesting limit as in Redis.
 */
const SLOTS_PER_VALUE = 5;
/** With fewer values than this on the Lua stack, the stack limit cannot be reached and needs no check. */
const SAFE_STACK_DEPTH = 4000;
/** Minimum memory used by one element of a Lua table. */
const ELEMENT_BYTES = 16;

const TOO_MANY_ELEMENTS = new ReplyError(
  "ERR the script's reply has more elements than lua-memory-limit allows",
);

/**
 * A table whose elements are being written. The table is on the Lua stack. For a map or set, the current key
 * is on the stack above the table.
 */
interface OpenTable {
  readonly kind: "array" | "map" | "set";
  readonly count: number;
  /**
   * For an array, the number of elements written. For a map, 1 if the current key's value is to be written
   * next.
   */
  written: number;
}

export class Results {
  /** The script's RESP version. With RESP3, Lua booleans become boolean replies. */
  protocol: 2 | 3 = 2;
  /**
   * Explicit stack of the nested tables being written. They can nest deeper than JavaScript recursion would
   * allow.
   */
  readonly #open: OpenTable[] = [];
  readonly #values: Values;
  readonly #okKey: Pointer;
  readonly #okText: Pointer;
  /** Number of elements in the current reply so far. */
  #elements = 0;

  constructor(
    private readonly lua: Lua,
    private readonly memory: Memory,
    private readonly reply: Reply,
    private readonly limitBytes: () => number,
    /**
     * Writes an error reply for an error that the script returned, either at the top level or nested in a
     * table.
     */
    private readonly fail: (text: string, isCounted: boolean, isTopLevel: boolean) => void,
  ) {
    this.#values = new Values(lua);
    this.#okKey = this.#values.constant("ok");
    this.#okText = this.#values.constant("OK");
  }

  /**
   * Writes the value on top of the stack if it is a scalar, an array of scalars or the status OK. Those need no Lua
   * allocation. Returns false for any other value.
   */
  writeFlatReply(L: Pointer): boolean {
    const { lua, reply } = this;
    const values = this.#values;
    const value = values.top(L);
    const table = values.type(value) === LUA_TTABLE ? values.content(value) : 0;
    const isFlat = values.isFlat(value);
    if (!isFlat && values.onlyString(table, this.#okKey) !== this.#okText) return false;
    lua.enterServer(L);
    if (!isFlat) reply.ok();
    else if (table === 0) this.#replyWith(value);
    else {
      const count = this.#arrayLength(table);
      reply.array(count);
      for (let n = 1; n <= count; n++) this.#replyWith(values.element(table, n));
    }
    lua.leaveServer();
    return true;
  }

  /** Pops the value on top of the stack and writes it as the reply. */
  writeReply(L: Pointer): void {
    const { api } = this.lua;
    const open = this.#open;
    if (open.length > 0) open.length = 0; // left over from a reply that failed
    this.#elements = 0;
    this.#write(L);
    for (let table = open.at(-1); table !== undefined; table = open.at(-1)) {
      if (table.kind === "array") {
        if (table.written < table.count) {
          this.#writeElement(L, ++table.written);
          continue;
        }
      } else if (table.written === 1) {
        table.written = 0;
        this.#write(L);
        continue;
      } else if (api.lua_next(L, -2) !== 0) {
        if (table.kind === "set") api.lua_settop(L, -2);
        else table.written = 1;
        api.lua_pushvalue(L, table.kind === "set" ? -1 : -2); // work on a copy: lua_next needs the key unchanged
        this.#write(L);
        continue;
      }
      open.pop();
      this.#values.pop(L);
    }
  }

  /**
   * Writes element `n` of the array on top of the stack. The element is pushed only if it is a table or the
   * stack may be nearly full.
   */
  #writeElement(L: Pointer, n: number): void {
    const values = this.#values;
    const value = values.element(values.topTable(L), n);
    if (values.type(value) !== LUA_TTABLE && values.argumentCount(L) < SAFE_STACK_DEPTH)
      return this.#writeScalar(L, value);
    this.lua.api.lua_rawgeti(L, -1, n);
    this.#write(L);
  }

  /**
   * Writes the value on top of the stack. Pops the value, unless it is a table whose elements still have to
   * be written.
   */
  #write(L: Pointer): void {
    const { api } = this.lua;
    if (this.#open.length > 0 && api.lua_checkstack(L, SLOTS_PER_VALUE) === 0)
      this.lua.inServer(L, () => this.fail("ERR reached lua stack limit", false, false));
    else if (this.#values.type(this.#values.top(L)) !== LUA_TTABLE) this.#writeScalar(L, this.#values.top(L));
    else if (this.#writeTable(L)) return;
    this.#values.pop(L);
  }

  /** Writes a non-table value, given by its address in Lua's memory. */
  #writeScalar(L: Pointer, value: Pointer): void {
    this.lua.enterServer(L);
    this.#replyWith(value);
    this.lua.leaveServer();
  }

  #replyWith(value: Pointer): void {
    const { lua, reply } = this;
    const values = this.#values;
    switch (values.type(value)) {
      case LUA_TSTRING:
        return reply.bulkFrom(lua.bytes, values.stringStart(value), values.stringLength(value));
      case LUA_TNUMBER:
        return reply.integer(truncated(values.number(value)));
      case LUA_TBOOLEAN:
        if (this.protocol === 3) return reply.boolean(values.content(value) !== 0);
        return values.content(value) === 0 ? reply.null() : reply.integer(1);
      default:
        return reply.null();
    }
  }

  /**
   * Writes the table on top of the stack. Returns true if only a header was written and the elements must
   * follow.
   */
  #writeTable(L: Pointer): boolean {
    const { lua, reply } = this;
    const { api } = lua;
    if (!this.#values.hasFields(this.#values.topTable(L))) {
      this.#openArray(L);
      return true;
    }
    if (this.#pushField(L, "err", LUA_TSTRING)) {
      const text = lineText(withoutTrailingBreaks(beforeNul(this.#popBytes(L))));
      const isCounted =
        this.#pushField(L, "ignore_error_stats_update", LUA_TBOOLEAN) && api.lua_toboolean(L, -1) !== 0;
      if (isCounted) api.lua_settop(L, -2);
      lua.inServer(L, () => this.fail(text, isCounted, this.#open.length === 0));
    } else if (this.#pushField(L, "ok", LUA_TSTRING)) {
      const text = lineText(beforeNul(this.#popBytes(L)));
      lua.inServer(L, () => reply.simple(text));
    } else if (this.#pushField(L, "double", LUA_TNUMBER)) {
      const text = this.memory.doubleText(api.lua_tonumber(L, -1));
      api.lua_settop(L, -2);
      lua.inServer(L, () => reply.double(text));
    } else if (this.#pushField(L, "big_number", LUA_TSTRING)) {
      const text = lineText(this.#popBytes(L));
      lua.inServer(L, () => reply.bigNumber(text));
    } else if (!this.#writeVerbatim(L)) {
      this.#openTable(L);
      return true;
    }
    return false;
  }

  /**
   * If the table on top of the stack has a field `name` of the given type, pushes the field and returns true.
   */
  #pushField(L: Pointer, name: string, type: number): boolean {
    const { api } = this.lua;
    api.lua_pushstring(L, this.lua.name(name));
    api.lua_rawget(L, -2);
    if (api.lua_type(L, -1) === type) return true;
    api.lua_settop(L, -2);
    return false;
  }

  /**
   * Pops the string on top of the stack and returns its bytes. The table that contains the string keeps it
   * alive. The returned view is valid until Lua next allocates memory.
   */
  #popBytes(L: Pointer): Uint8Array {
    const bytes = this.lua.readBytes(L, -1)!;
    this.lua.api.lua_settop(L, -2);
    this.lua.spendFuel(bytes.length);
    return bytes;
  }

  /**
   * Counts reply elements, and throws if there are too many. A table that is referenced several times is
   * written each time, so a small Lua value can expand exponentially. The limit is the number of elements
   * that would fit in the interpreter's memory without such sharing.
   */
  #countElements(count: number): void {
    this.#elements += count;
    const bytes = this.#elements * ELEMENT_BYTES;
    if (bytes > this.lua.bytes.length && bytes > this.limitBytes()) throw TOO_MANY_ELEMENTS;
  }

  /**
   * Starts writing an array, map or set. For `{map = t}` or `{set = t}`, the inner table `t` replaces the
   * outer table on the stack.
   */
  #openTable(L: Pointer): void {
    const { api } = this.lua;
    const kind = this.#pushField(L, "map", LUA_TTABLE)
      ? "map"
      : this.#pushField(L, "set", LUA_TTABLE)
        ? "set"
        : "array";
    if (kind === "array") return this.#openArray(L);
    api.lua_replace(L, -2);
    let count = 0;
    for (api.lua_pushnil(L); api.lua_next(L, -2) !== 0; api.lua_settop(L, -2)) count++;
    this.#countElements(count);
    this.lua.inServer(L, () => (kind === "map" ? this.reply.map(count) : this.reply.set(count)));
    api.lua_pushnil(L);
    this.#open.push({ kind, count, written: 0 });
  }

  #arrayLength(table: Pointer): number {
    let count = 0;
    while (this.#values.element(table, count + 1) !== 0) count++;
    return count;
  }

  #openArray(L: Pointer): void {
    const count = this.#arrayLength(this.#values.topTable(L));
    this.#countElements(count);
    this.lua.enterServer(L);
    this.reply.array(count);
    this.lua.leaveServer();
    this.#open.push({ kind: "array", count, written: 0 });
  }

  #writeVerbatim(L: Pointer): boolean {
    const { api } = this.lua;
    if (!this.#pushField(L, "verbatim_string", LUA_TTABLE)) return false;
    const top = api.lua_gettop(L) - 1;
    let isWritten = false;
    if (this.#pushField(L, "format", LUA_TSTRING)) {
      const format = byteText(this.lua.readBytes(L, -1)!.subarray(0, 3)).padEnd(3);
      api.lua_settop(L, -2);
      isWritten = this.#pushField(L, "string", LUA_TSTRING);
      if (isWritten) {
        const text = this.#popBytes(L);
        this.lua.inServer(L, () => this.reply.verbatim(format, text));
      }
    }
    api.lua_settop(L, top);
    return isWritten;
  }
}

function truncated(value: number): number | bigint {
  const whole = Math.trunc(value);
  return Number.isSafeInteger(whole) ? whole + 0 : toInt64(value);
}
