// Tests `formatG` (%g formatting) against the C printf inside the Lua interpreter.
import { expect, test } from "bun:test";
import { readModule } from "../../../src/engine/wasm-files.ts";
import { LUA_GLOBALSINDEX } from "../../../src/scripting/lua/c-api.ts";
import { Lua } from "../../../src/scripting/lua/lua.ts";
import { formatG } from "../../../src/scripting/values/number-text.ts";
import { type Random, seeded } from "../../support/random.ts";

const EDGES = [
  0,
  -0,
  0.5,
  1.5,
  2.5,
  1e14,
  1e17,
  1e-4,
  1e-5,
  5e-324,
  1.7976931348623157e308,
  Infinity,
  -Infinity,
];

const draw = (random: Random): number =>
  random.weighted([
    [1, () => random.bytes(8).readDoubleLE()],
    [1, () => (random.unit() - 0.5) * 10 ** random.between(-8, 20)],
    // Many of these values are exact rounding ties.
    [2, () => random.below(2 ** 40) / 2 ** random.below(40)],
  ]);

test("formatG rounds like C's printf at every tested precision", async () => {
  const lua = new Lua(new WebAssembly.Module(readModule("lua")), () => 16 << 20);
  const { api, state } = lua;
  api.luaopen_string(state);
  api.lua_getfield(state, LUA_GLOBALSINDEX, lua.name("string"));
  const printed = (value: number, precision: number): string => {
    api.lua_getfield(state, -1, lua.name("format"));
    lua.pushText(state, `%.${precision}g`);
    api.lua_pushnumber(state, value);
    api.lua_call(state, 2, 1);
    const text = Buffer.from(lua.readBytes(state, -1)!).toString();
    api.lua_settop(state, -2);
    return text;
  };
  await seeded((random) => {
    const values = [...EDGES, ...Array.from({ length: 3000 }, () => draw(random))];
    for (const value of values.filter((drawn) => !Number.isNaN(drawn)))
      for (const precision of [1, 2, 14, 15, 16, 17])
        expect([value, precision, formatG(value, precision)]).toEqual([
          value,
          precision,
          printed(value, precision),
        ]);
  });
});
