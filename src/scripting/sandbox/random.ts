// Deterministic `math.random` and `math.randomseed`, based on C's lrand48 (a 48-bit linear congruential
// generator). The generator has the same initial state on every server and keeps its state between scripts. A
// script that seeds it gets the same numbers on every server.
import { toInt } from "../libraries/arguments.ts";
import type { Pointer } from "../lua/c-api.ts";
import { LuaError } from "../lua/lua-error.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";

const FACTOR = 0x5deece66dn;
const ADDEND = 0xbn;
const MASK = (1n << 48n) - 1n;
/**
 * The generator's state before any call of `randomseed`. Seeding sets the low 16 bits of the state to
 * SEED_LOW_BITS.
 */
const INITIAL_STATE = 0x1234abcd330en;
const SEED_LOW_BITS = 0x330en;

/** lrand48 returns 31 bits. */
const LIMIT = 2 ** 31;

class Lrand48 {
  #state = INITIAL_STATE;

  seed(value: number): void {
    this.#state = (BigInt(value >>> 0) << 16n) | SEED_LOW_BITS;
  }

  /** Returns a number in [0, 1). */
  next(): number {
    this.#state = (this.#state * FACTOR + ADDEND) & MASK;
    const value = Number(this.#state >> 17n);
    return (value % (LIMIT - 1)) / (LIMIT - 1);
  }
}

/** Adds `random` and `randomseed` to the `math` table, which must be on top of the stack. */
export function registerRandom(lua: Lua, L: Pointer): void {
  const { api } = lua;
  const random = new Lrand48();
  const integer = (at: Pointer, argument: number): number => toInt(api.luaL_checknumber(at, argument));
  const interval = (at: Pointer, argument: number, low: number, high: number, fraction: number): number => {
    if (low > high) api.luaL_argerror(at, argument, lua.name("interval is empty"));
    return Math.floor(fraction * toInt(high - low + 1)) + low; // the range overflows like a C int
  };
  const randomFunction: HostFunction = (at) => {
    const count = api.lua_gettop(at);
    lua.hasLibraryState = true;
    const fraction = random.next(); // a failing call also advances the generator
    if (count > 2) throw new LuaError("wrong number of arguments");
    let value: number;
    if (count === 0) value = fraction;
    else if (count === 1) value = interval(at, 1, 1, integer(at, 1), fraction);
    else value = interval(at, 2, integer(at, 1), integer(at, 2), fraction);
    api.lua_pushnumber(at, value);
    return 1;
  };
  lua.register(L, "random", randomFunction);
  lua.register(L, "randomseed", (at) => {
    lua.hasLibraryState = true;
    random.seed(integer(at, 1));
    return 0;
  });
}
