// The numbers of `math.random`: those of C's lrand48, a linear congruential sequence of 48 bits, which begins alike on every
// server and goes on from one script to the next. So a script that seeds it finds the same numbers everywhere.
import { toInt } from "../libraries/arguments.ts";
import type { Pointer } from "../lua/c-api.ts";
import { LuaError } from "../lua/lua-error.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";

const FACTOR = 0x5deece66dn;
const ADDEND = 0xbn;
const MASK = (1n << 48n) - 1n;
/** What the sequence begins with, and what stands below a seed. */
const FIRST = 0x1234abcd330en;
const LOW = 0x330en;

/** lrand48 tells 31 bits. */
const LIMIT = 2 ** 31;

class Lrand48 {
  #state = FIRST;

  seed(value: number): void {
    this.#state = (BigInt(value >>> 0) << 16n) | LOW;
  }

  /** At least 0 and less than 1. */
  next(): number {
    this.#state = (this.#state * FACTOR + ADDEND) & MASK;
    const drawn = Number(this.#state >> 17n);
    return (drawn % (LIMIT - 1)) / (LIMIT - 1);
  }
}

/** Puts `random` and `randomseed` into the table on top of the stack, `math`. */
export function registerRandom(lua: Lua, L: Pointer): void {
  const { api } = lua;
  const random = new Lrand48();
  const integer = (at: Pointer, argument: number): number => toInt(api.luaL_checknumber(at, argument));
  const interval = (at: Pointer, argument: number, low: number, high: number, share: number): number => {
    if (low > high) api.luaL_argerror(at, argument, lua.name("interval is empty"));
    return Math.floor(share * toInt(high - low + 1)) + low; // as C has it, also where that does not fit
  };
  const draw: HostFunction = (at) => {
    const count = api.lua_gettop(at);
    const share = random.next(); // a call that fails has drawn too
    if (count > 2) throw new LuaError("wrong number of arguments");
    let drawn: number;
    if (count === 0) drawn = share;
    else if (count === 1) drawn = interval(at, 1, 1, integer(at, 1), share);
    else drawn = interval(at, 2, integer(at, 1), integer(at, 2), share);
    api.lua_pushnumber(at, drawn);
    return 1;
  };
  lua.register(L, "random", draw);
  lua.register(L, "randomseed", (at) => {
    random.seed(integer(at, 1));
    return 0;
  });
}
