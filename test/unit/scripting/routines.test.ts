// Tests the routines that replace functions of the Lua interpreter (assembly/lua), and the fast paths around them.
import { expect, test } from "bun:test";
import { readModule } from "../../../src/engine/wasm-files.ts";
import { Lua } from "../../../src/scripting/lua/lua.ts";
import { formatG } from "../../../src/scripting/values/number-text.ts";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode, Peer } from "../../support/node.ts";
import { type Random, seeded } from "../../support/random.ts";

const scope = fileScope();
const lua = new Lua(new WebAssembly.Module(readModule("lua")), () => 64 << 20);
const { api, state } = lua;

function parsed(text: string): number | undefined {
  api.lua_settop(state, 0);
  lua.pushText(state, text);
  return api.lua_isnumber(state, 1) === 0 ? undefined : api.lua_tonumber(state, 1);
}

function formatted(value: number): string {
  api.lua_settop(state, 0);
  api.lua_pushnumber(state, value);
  return Buffer.from(lua.readBytes(state, 1)!).toString();
}

const digits = (random: Random, count: number): string =>
  Array.from({ length: count }, () => random.below(10)).join("");

test("a decimal of any length becomes the nearest double", async () => {
  await seeded((random) => {
    for (let i = 0; i < 20_000; i++) {
      const length = random.between(1, 22);
      const whole = random.between(1, length);
      const fraction = i % 4 === 0 ? "" : `.${digits(random, length - whole)}`;
      const text = `${i % 3 === 0 ? "-" : ""}${digits(random, whole)}${fraction}`;
      expect([text, parsed(text)]).toEqual([text, Number(text)]);
    }
  });
});

const NUMBERS = [
  ["0", "-0", "-0.0", "1.", ".5", "-.5", "+1", " 1", "1 ", "1e3", "1.5E-2", "0x1f", "007"],
  ["9007199254740993", "9007199254740995", "4503599627370496.5", "4503599627370497.5"],
  ["4503599627370496.501", "4503599627370497.499", "0.999999999999999999", "0.000000000000000001"],
  ["9999999999999999999", "99999999999999999999", "9999999999999999999.", "9999999999999999999.9"],
].flat();

test.each(NUMBERS)("'%s' is a number", (text) => {
  expect(parsed(text)).toBe(Number(text));
});

test.each(["", "-", ".", "-.", "--1", "1-", "1..", "1.2.3", "1a", "1 2", "1/", "1:"])(
  "'%s' is not a number",
  (text) => expect(parsed(text)).toBeUndefined(),
);

test("numbers are formatted with %.14g", async () => {
  const powers = Array.from({ length: 17 }, (_, i) => [10 ** i - 1, 10 ** i, 10 ** i + 0.5]).flat();
  await seeded((random) => {
    const drawn = Array.from({ length: 2000 }, () => Number(digits(random, random.between(1, 16))));
    for (const size of [Infinity, 2 ** 63, 1e-300, ...powers, ...drawn])
      for (const value of [size, -size]) expect(formatted(value)).toBe(formatG(value, 14));
  });
  expect(formatted(NaN)).toEndWith("nan");
});

test("fractions are rounded to 14 digits, also beside a tie or a power of ten", async () => {
  await seeded((random) => {
    for (let i = 0; i < 20_000; i++) {
      const head = i % 5 === 0 ? "9".repeat(14) : digits(random, i % 2 === 0 ? 14 : random.between(1, 17));
      const tail = random.pick(["", "5", "499", "501"]);
      const value = Number(`${i % 3 === 0 ? "-" : ""}0.${head}${tail}e${random.between(-5, 15)}`);
      expect([value, formatted(value)]).toEqual([value, formatG(value, 14)]);
    }
  });
});

test("strings are the same object if and only if their bytes are equal", () => {
  const addressOf = (bytes: Uint8Array): number => {
    api.lua_checkstack(state, 1);
    lua.pushBytes(state, bytes);
    return api.lua_tolstring(state, -1, 0);
  };
  api.lua_settop(state, 0);
  const strings = Array.from({ length: 40 }, (_, length) =>
    Array.from({ length: length + 1 }, (__, at) => new Uint8Array(length).fill(255, at, at + 1)),
  ).flat();
  const addresses = strings.map(addressOf);
  expect(new Set(addresses).size).toBe(strings.length);
  expect(strings.map(addressOf)).toEqual(addresses);
});

test("arguments and reply elements survive every phase of the collector", async () => {
  const peer = new Peer(bareNode(scope));
  const script = `
    for i = 1, #KEYS do collectgarbage('step') end
    local replied = redis.call('MGET', 'missing', unpack(KEYS))
    local filler = {}
    for i = 1, 20 do filler[i] = i .. ARGV[1] end
    return table.concat(ARGV, ',') .. ';' .. table.concat(replied, ',', 2)`;
  await seeded((random) => {
    const text = (): string =>
      digits(random, 3).padEnd(random.below(50) === 0 ? 70_000 : random.below(600), "x");
    let keys = ["a"];
    for (let i = 0; i < 1500; i++) {
      if (i % 50 === 0) keys = Array.from({ length: random.between(1, 8) }, (_, n) => `key${n}`);
      const [values, args] = [keys.map(text), keys.map(text)];
      peer.must("MSET", ...keys.flatMap((key, n) => [key, values[n]!]));
      const expected = `${args.join()};${values.join()}`;
      expect(peer.ask("EVAL", script, keys.length, ...keys, ...args)).toBe(
        `$${expected.length}\r\n${expected}\r\n`,
      );
    }
  });
});

test.each([
  ["{1, 'a', true, false, type}", "*5\r\n:1\r\n$1\r\na\r\n:1\r\n$-1\r\n$-1\r\n"],
  ["{1, nil, {2}}", "*1\r\n:1\r\n"],
  ["{1, {ok = 'a'}}", "*2\r\n:1\r\n+a\r\n"],
  ["{1, err = 'ERR a'}", "-ERR a\r\n"],
  ["{}", "*0\r\n"],
  [
    "{tonumber('1e1'), tonumber('0'), tonumber('-2'), tonumber('10', 2), tonumber('x') or 7}",
    "*5\r\n:10\r\n:0\r\n:-2\r\n:2\r\n:7\r\n",
  ],
])("a script returns %s", (value, reply) => {
  expect(new Peer(bareNode(scope)).ask("EVAL", `return ${value}`, 0)).toBe(reply);
});

test("strings cross the boundary whole at every alignment, around each buffer size", async () => {
  const peer = new Peer(bareNode(scope));
  const script = "return {redis.call('ECHO', ARGV[2]), ARGV[1]}";
  await seeded((random) => {
    const text = digits(random, 66_000);
    for (const size of [20, 128, 4090, 65_536])
      for (let length = size - 20; length < size + 20; length++)
        for (const padding of ["", "a", "ab", "abc"]) {
          const value = text.slice(0, length);
          expect(peer.ask("EVAL", script, 0, padding, value)).toBe(
            `*2\r\n$${length}\r\n${value}\r\n$${padding.length}\r\n${padding}\r\n`,
          );
        }
  });
});

test("large arguments are collected as fast as they arrive", () => {
  const peer = new Peer(bareNode(scope, { "lua-memory-limit": "32mb" }));
  const functions = (i: number): string[] =>
    Array.from({ length: 200 }, (_, j) => `do local function f() return '${i} ${j}' end end`);
  for (let i = 0; i < 50; i++) peer.must("SCRIPT", "LOAD", functions(i).join(" "));
  const argument = Buffer.alloc(512 * 1024, "x");
  for (let i = 0; i < 150; i++) {
    argument.write(String(i));
    expect(peer.ask("EVAL", "return #ARGV[1]", 0, argument)).toBe(`:${argument.length}\r\n`);
  }
});

test("decoded values survive every phase of the collector", () => {
  const script = `
    local items = {}
    for i = 1, 2000 do items[i] = '{"a' .. i .. '":["b' .. i .. '",{"c":"d\\\\n' .. i .. '"}]}' end
    local text = '[' .. table.concat(items, ',') .. ']'
    items = nil
    for pause = 50, 200, 10 do
      collectgarbage('setpause', pause)
      local value = cmsgpack.unpack(cmsgpack.pack(cjson.decode(text)))
      collectgarbage()
      assert(cjson.encode(value) == text)
    end
    return 1`;
  expect(new Peer(bareNode(scope)).ask("EVAL", script, 0)).toBe(":1\r\n");
});

test("an encoder's failure does not leak its buffer", () => {
  const peer = new Peer(bareNode(scope, { "lua-memory-limit": "32mb" }));
  const script = `
    local text = ('x'):rep(1e6)
    for i = 1, 100 do assert(select(2, pcall(cjson.encode, {text, type})):find('type not supported')) end
    local many = {}
    for i = 1, 100 do many[i] = text end
    return {select(2, pcall(cjson.encode, many)), select(2, pcall(cmsgpack.pack, many)), #cmsgpack.pack(text)}`;
  const error = "$17\r\nnot enough memory\r\n";
  expect(peer.ask("EVAL", script, 0)).toBe(`*3\r\n${error}${error}:1000005\r\n`);
});
