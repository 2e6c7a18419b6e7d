// Decodes JSON into Lua values, with the same results, limits and error messages as Redis's cjson
// (lua_cjson.c). The decoder is iterative, so deep nesting cannot overflow the JavaScript stack. Each array
// or object that is still being parsed is an "open table": the table stays on the Lua stack, and its state is
// in `#indexes`.
import type { Pointer } from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { Lua } from "../../lua/lua.ts";
import type { Output } from "../output.ts";
import type { Values } from "../values.ts";
import { option, OPTIONS } from "./options.ts";
import { JsonTokens, type Token } from "./tokens.ts";

/** Value in `#indexes` that marks a JSON object. */
const OBJECT = 0;

export class JsonDecoder {
  readonly #tokens: JsonTokens;
  #L = 0;
  #options = 0;
  #depth = 0;
  /** For each open table, the index of the next array element, or OBJECT. */
  #indexes: number[] = [];

  constructor(
    private readonly lua: Lua,
    private readonly values: Values,
    unescaped: Output,
  ) {
    this.#tokens = new JsonTokens(lua, unescaped);
  }

  /**
   * Decodes a JSON text and pushes the resulting value.
   * @param text address of the text's first byte
   * @param options address of the cjson options block
   */
  decode(L: Pointer, text: Pointer, options: Pointer): void {
    this.#L = L;
    this.#options = options;
    this.#depth = 0;
    this.#tokens.begin(text, options);
    let token: Token | undefined = this.#tokens.next();
    while (token !== undefined) token = this.#value(token);
    const end = this.#tokens.next();
    if (end !== "T_END") this.#expected("the end", end);
  }

  /**
   * Handles the first token of a value. Returns the first token of the next value, or undefined when the
   * document is complete.
   */
  #value(token: Token): Token | undefined {
    const { api } = this.lua;
    const tokens = this.#tokens;
    switch (token) {
      case "T_STRING":
        api.lua_pushlstring(this.#L, tokens.start, tokens.length);
        break;
      case "T_NUMBER":
        this.values.pushNumber(this.#L, tokens.number);
        break;
      case "T_BOOLEAN":
        api.lua_pushboolean(this.#L, tokens.number);
        break;
      case "T_NULL":
        api.lua_pushlightuserdata(this.#L, 0);
        break;
      case "T_OBJ_BEGIN": {
        this.#open(OBJECT);
        const next = tokens.next();
        if (next !== "T_OBJ_END") return this.#key(next);
        this.#depth--;
        break;
      }
      case "T_ARR_BEGIN": {
        this.#open(1);
        const next = tokens.next();
        if (next !== "T_ARR_END") return next;
        this.#depth--;
        break;
      }
      default:
        this.#expected("value", token);
    }
    return this.#store();
  }

  #open(index: number): void {
    const { api } = this.lua;
    this.#depth++;
    const slots = index === OBJECT ? 3 : 2;
    if (
      this.#depth > option(this.lua, this.#options, OPTIONS.decodeMaxDepth) ||
      api.lua_checkstack(this.#L, slots) === 0
    )
      throw new LuaError(
        `Found too many nested data structures (${this.#depth}) at character ${this.#tokens.offset}`,
      );
    api.lua_createtable(this.#L, 0, 0);
    this.#indexes[this.#depth] = index;
  }

  /**
   * Stores the value on top of the Lua stack in its parent table, and repeats this for each table that closes
   * as a result. Returns the first token of the next value, or undefined when the document is complete.
   */
  #store(): Token | undefined {
    const { api } = this.lua;
    for (; this.#depth > 0; this.#depth--) {
      const index = this.#indexes[this.#depth]!;
      if (index === OBJECT) api.lua_rawset(this.#L, -3);
      else api.lua_rawseti(this.#L, -2, index);
      const token = this.#tokens.next();
      if (token === "T_COMMA") {
        if (index === OBJECT) return this.#key(this.#tokens.next());
        this.#indexes[this.#depth] = index + 1;
        return this.#tokens.next();
      }
      if (token !== (index === OBJECT ? "T_OBJ_END" : "T_ARR_END"))
        this.#expected(index === OBJECT ? "comma or object end" : "comma or array end", token);
    }
    return undefined;
  }

  /** Pushes an object key and consumes the colon. Returns the first token of the key's value. */
  #key(token: Token): Token {
    const tokens = this.#tokens;
    if (token !== "T_STRING") this.#expected("object key string", token);
    this.lua.api.lua_pushlstring(this.#L, tokens.start, tokens.length);
    const colon = tokens.next();
    if (colon !== "T_COLON") this.#expected("colon", colon);
    return tokens.next();
  }

  #expected(expected: string, token: Token): never {
    const found = token === "T_ERROR" ? this.#tokens.problem : token;
    throw new LuaError(`Expected ${expected} but found ${found} at character ${this.#tokens.index + 1}`);
  }
}
