// Adds 64-bit integer support to the Lua library functions that use C's `long`. That type has 64 bits in
// Redis but 32 bits in this WebAssembly interpreter, too few for a timestamp in milliseconds.
//
// - `string.format` formats its integers here if any numeric argument is negative or above 2^31 - 1.
// - `string.sub`, `byte`, `find` and `match` have their positions clamped to 32 bits, in assembly/lua/library.ts.
// - `tonumber` parses its argument here for every valid base other than 10.
//
// Lua's original functions do the rest of the work.
import { byteText } from "../../base/byte-text.ts";
import { toInt64, toUint64 } from "../libraries/arguments.ts";
import type { Pointer } from "../lua/c-api.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";

const MAX_INT32 = 2 ** 31 - 1;
const MAX_UINT64 = 2n ** 64n - 1n;

/** Matches `%%`, or a `string.format` specifier with its flags, width, precision and conversion character. */
const SPECIFIER = /%(?:([-+ #0]{0,6})(\d{0,2})(?:\.(\d{0,2}))?([a-zA-Z])|%)/g;

/**
 * Installs the wrappers for `tonumber` and `string.format`. `globals` is the stack index of the
 * globals table.
 */
export function widenIntegers(lua: Lua, L: Pointer, globals: number): void {
  const { api } = lua;

  /**
   * Wraps a function of a table with `wrapper`. The original runs in the same Lua call frame, so its errors
   * report the usual name.
   */
  const wrap = (
    table: number,
    name: string,
    wrapper: (at: Pointer, original: HostFunction) => number,
    routine?: unknown,
  ): void => {
    api.lua_getfield(L, table, lua.name(name));
    const original: HostFunction = lua.functions.get(api.lua_tocfunction(L, -1));
    api.lua_settop(L, -2);
    const index = lua.addFunction((at) => wrapper(at, original));
    lua.pushClosure(L, index, 0, routine);
    api.lua_setfield(L, table, lua.name(name));
  };

  api.lua_getfield(L, globals, lua.name("string"));
  const strings = api.lua_gettop(L);
  wrap(strings, "format", (at, original) => {
    if (hasWideNumber(lua, at)) {
      const format = byteText(lua.checkBytes(at, 1));
      lua.spendFuel(format.length);
      lua.pushByteText(
        at,
        withIntegers(format, api.lua_gettop(at), (index) => numberAt(lua, at, index)),
      );
      api.lua_replace(at, 1);
    }
    return original(at, lua);
  });
  api.lua_settop(L, strings - 1);
  const toNumber = (at: Pointer, original: HostFunction): number => {
    const base = api.luaL_optinteger(at, 2, 10);
    if (base === 10 || base < 2 || base > 36) return original(at, lua);
    const text = byteText(lua.checkBytes(at, 1));
    lua.spendFuel(text.length);
    const value = unsigned(text, base);
    if (value === undefined) api.lua_pushnil(at);
    else api.lua_pushnumber(at, Number(value));
    return 1;
  };
  wrap(globals, "tonumber", toNumber, api.callToNumber);
}

const numberAt = ({ api }: Lua, L: Pointer, index: number): number | undefined =>
  api.lua_isnumber(L, index) === 0 ? undefined : api.lua_tonumber(L, index);

function hasWideNumber(lua: Lua, L: Pointer): boolean {
  for (let index = lua.api.lua_gettop(L); index > 1; index--) {
    const value = numberAt(lua, L, index);
    if (value !== undefined && !(value >= 0 && value <= MAX_INT32)) return true;
  }
  return false;
}

/**
 * Returns the format string with each integer specifier (`%d`, `%x` and so on) replaced by the formatted
 * number. The number is preceded by `%.0s`, which prints nothing but makes Lua's `string.format` skip the
 * corresponding argument.
 */
function withIntegers(
  format: string,
  count: number,
  argument: (index: number) => number | undefined,
): string {
  let index = 1;
  let result = "";
  let copied = 0;
  // Avoid `replaceAll`: it collects all matches first, and a format can have enough matches to exhaust the
  // heap.
  SPECIFIER.lastIndex = 0;
  for (let match = SPECIFIER.exec(format); match !== null; match = SPECIFIER.exec(format)) {
    const [whole, flags = "", width, precision, kind] = match;
    if (kind === undefined) continue;
    if (++index > count) break;
    const value = argument(index);
    if (value === undefined || !"diouxX".includes(kind) || flags.length > 5) continue;
    result += `${format.slice(copied, match.index)}%.0s${integerText(value, { flags, width: Number(width), precision, kind })}`;
    copied = match.index + whole.length;
  }
  return result + format.slice(copied);
}

interface Specifier {
  readonly flags: string;
  readonly width: number;
  readonly precision: string | undefined;
  readonly kind: string;
}

/** Formats an integer like C's printf. */
function integerText(number: number, { flags, width, precision, kind }: Specifier): string {
  const isSigned = kind === "d" || kind === "i";
  const isPlain = isSigned && flags === "" && width === 0 && precision === undefined;
  if (isPlain && Number.isSafeInteger(number)) return String(number);
  const base = kind === "o" ? 8 : kind === "x" || kind === "X" ? 16 : 10;
  const value = isSigned ? toInt64(number) : toUint64(number);
  const magnitude = value < 0n ? -value : value;
  let digits =
    precision !== undefined && Number(precision) === 0 && magnitude === 0n ? "" : magnitude.toString(base);
  digits = digits.padStart(Number(precision ?? 0), "0");
  let head = "";
  if (isSigned) head = value < 0n ? "-" : flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
  else if (flags.includes("#") && base === 16 && magnitude !== 0n) head = "0x";
  else if (flags.includes("#") && base === 8 && !digits.startsWith("0")) digits = `0${digits}`;
  if (flags.includes("0") && !flags.includes("-") && precision === undefined)
    digits = digits.padStart(width - head.length, "0");
  const text = head + digits;
  const padded = flags.includes("-") ? text.padEnd(width) : text.padStart(width);
  return kind === "X" ? padded.toUpperCase() : padded;
}

/**
 * Parses an integer like C's 64-bit strtoul: overflow saturates, and a negative value wraps around. Returns
 * undefined for invalid input.
 */
function unsigned(text: string, base: number): bigint | undefined {
  const prefix = base === 16 ? "(?:0[xX](?=[0-9a-fA-F]))?" : "";
  const found = new RegExp(
    `^[ \\t\\n\\v\\f\\r]*([-+]?)${prefix}([0-9a-zA-Z]+)[ \\t\\n\\v\\f\\r]*(?:\\0|$)`,
  ).exec(text);
  if (found === null) return undefined;
  let value = 0n;
  for (const character of found[2]!) {
    const digit = Number.parseInt(character, 36);
    if (digit >= base) return undefined;
    if (value <= MAX_UINT64) value = value * BigInt(base) + BigInt(digit);
  }
  if (value > MAX_UINT64) return MAX_UINT64;
  return found[1] === "-" ? BigInt.asUintN(64, -value) : value;
}
