// Tests the Lua interpreter and its TypeScript wrapper (the host): binary strings, host functions that
// scripts can call, error propagation and the memory limit.
import { expect, test } from "bun:test";
import { readModule } from "../../../src/engine/wasm-files.ts";
import { LUA_ERRMEM, LUA_GLOBALSINDEX, LUA_MULTRET, LUA_OK } from "../../../src/scripting/lua/c-api.ts";
import { LuaError } from "../../../src/scripting/lua/lua-error.ts";
import { Lua } from "../../../src/scripting/lua/lua.ts";

const modules = new WebAssembly.Module(readModule("lua"));
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString("latin1");

function fresh(limitBytes = 64 << 20): Lua {
  const lua = new Lua(modules, () => limitBytes);
  lua.api.luaopen_base(lua.state);
  lua.api.luaopen_string(lua.state);
  lua.api.lua_settop(lua.state, 0);
  return lua;
}

/** Runs a Lua chunk and returns its status and its first result as text. */
function run(lua: Lua, source: string): [number, string] {
  const { api, state } = lua;
  api.lua_settop(state, 0);
  const code = Buffer.from(source, "latin1");
  const at = api.malloc(code.length);
  lua.bytes.set(code, at);
  const loaded = api.luaL_loadbuffer(state, at, code.length, lua.name("@user_script"));
  api.free(at);
  const status = loaded === LUA_OK ? api.lua_pcall(state, 0, LUA_MULTRET, 0) : loaded;
  return [status, text(lua.readBytes(state, 1))];
}

function define(lua: Lua, name: string, body: Parameters<Lua["pushFunction"]>[1]): void {
  lua.pushFunction(lua.state, body);
  lua.api.lua_setfield(lua.state, LUA_GLOBALSINDEX, lua.name(name));
}

test("strings of any length pass between Lua and the host as raw bytes", () => {
  const lua = fresh();
  define(lua, "echo", (L) => {
    lua.pushBytes(L, lua.checkBytes(L, 1).slice());
    return 1;
  });
  expect(run(lua, "return echo('a\\0\\255b')")).toEqual([0, "a\0\xffb"]);
  expect(run(lua, "return #echo(string.rep('x', 3000000))")).toEqual([0, "3000000"]);
});

test.each([
  ["select(2^31 - 1, 'a') or 'none'", "none"],
  ["select(2, pcall(select, 2^31, 'a'))", "bad argument #1 to '?' (index out of range)"],
  ["string.rep('a', 1/0)", ""],
  ["string.format('%d %d', 2^31 - 1, 2^31)", "2147483647 -2147483648"],
  ["string.format('%x %x', 2^32 - 1, 2^32)", "ffffffff 0"],
])("a number that is out of range converts to the lowest integer: %s", (expression, expected) => {
  expect(run(fresh(), `return ${expression}`)).toEqual([LUA_OK, expected]);
});

test("a host function's error reaches the script, which may catch it", () => {
  const lua = fresh();
  define(lua, "fail", () => {
    throw new LuaError("no good");
  });
  define(lua, "plain", () => {
    throw new LuaError("as it is", false);
  });
  expect(run(lua, "\nfail()")).toEqual([2, "user_script:2: no good"]);
  expect(run(lua, "plain()")).toEqual([2, "as it is"]);
  expect(run(lua, "for i = 1, 1000 do pcall(fail) end return select(2, pcall(plain))")).toEqual([
    0,
    "as it is",
  ]);
  define(lua, "want", (L) => {
    lua.checkBytes(L, 1);
    return 0;
  });
  expect(run(lua, "want({})")).toEqual([
    2,
    "user_script:1: bad argument #1 to 'want' (string expected, got table)",
  ]);
});

test("a script that exceeds the memory limit gets an error, and the next script runs", () => {
  const lua = fresh(32 << 20);
  const [status, message] = run(lua, "local t = {} for i = 1, 1e9 do t[i] = i .. string.rep('x', 1000) end");
  expect([status, message]).toEqual([LUA_ERRMEM, "not enough memory"]);
  expect(run(lua, "return 'well'")).toEqual([0, "well"]);
});

test("the interpreter's C code can recurse up to Lua's own limit", () => {
  const lua = fresh();
  const deep =
    "local n = 0 local function f(s) n = n + 1 return (s:gsub('.', f)) end return pcall(f, 'a'), n";
  const { api, state } = lua;
  expect(run(lua, deep)).toEqual([0, ""]);
  expect(api.lua_toboolean(state, 1)).toBe(0);
  expect(api.lua_tonumber(state, 2)).toBeGreaterThan(150);
  expect(run(lua, `return ${"(".repeat(150)}1${")".repeat(150)}`)).toEqual([0, "1"]);
});

test("string.format formats numbers with the requested precision", () => {
  const format = "('%.17g %d %.3f %s'):format(1.05, 100, 0, 2 ^ 53)";
  expect(run(fresh(), `return ${format}`)).toEqual([0, "1.05 100 0.000 9.007199254741e+15"]);
});
