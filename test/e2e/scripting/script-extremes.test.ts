// Calls every Lua function available to scripts with extreme arguments. Any result or Lua error is
// acceptable. A WebAssembly trap, a hang, an extra reply or the loss of a cached script is not.
// SLOTMESH_CASES sets the number of calls per function.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { startSlotmesh } from "../../support/servers.ts";

const CALLS = Number(process.env["SLOTMESH_CASES"] ?? repetitions(2, 6));

const scope = fileScope();

const LIST_FUNCTIONS = `
local names = {}
for name, value in pairs(_G) do
  if type(value) == 'function' then names[#names + 1] = name end
  if type(value) == 'table' and name ~= '_G' then
    for field, member in pairs(value) do
      if type(member) == 'function' then names[#names + 1] = name .. '.' .. field end
    end
  end
end
table.sort(names)
return names`;

const PRELUDE = `
local function nest(depth) local t = {} for _ = 1, depth do t = {t} end return t end
local function range(count) local t = {} for i = 1, count do t[i] = count - i end return t end
local function cycle() local t = {} t[1] = t return t end
local function powers() local t = {1} for i = 30, 1, -1 do t[2^i] = i end return t end
local function recurse(...) return 1 + recurse(...) end
local function hostile(f)
  return setmetatable({}, {__index = f, __newindex = f, __call = f, __tostring = f, __lt = f, __concat = f, __gc = f})
end
local ballast
local function fillMemory()
  for _, size in ipairs({60000, 1000, 10}) do
    pcall(function() while true do ballast = {ballast, size > 100 and {unpack({}, 1, size / 16)}} end end)
  end
end
local function use(f, ...) if type(f) == 'function' then pcall(f) end return f, ... end`;

// prettier-ignore
const NUMBERS = [
  "0", "1", "-1", "2", "36", "0.5", "255", "7999", "8000", "2^31-1", "2^31-2", "2^31", "-2^31", "-2^31+1", "2^32", "2^32+1",
  "2^53", "2^63", "-2^63", "1e308", "5e-324", "1/0", "-1/0", "0/0",
];
// prettier-ignore
const STRINGS = [
  "''", "'a'", "'\\0'", "'%'", "'[^'", "'%b'", "'%f'", "'%9'", "'#'", "'step'", "'setpause'", "'\\27Lua'", "'get'",
  "'%99.99f%q%c%s'", "'%d%x%-099d'", "'c2147483647'", "'i2147483648'", "'!1073741824i32c0'", "'\\221\\255\\255\\255\\255'",
  "('a'):rep(300000)", "('a?'):rep(300000)", "('('):rep(50000)", "('()'):rep(40)", "('['):rep(50000)", "('{\"a\":'):rep(9000)",
  "('\\145'):rep(50000)", "('9'):rep(100000)", "('\\r\\n'):rep(100000)", "('%s'):rep(9000)", "('b'):rep(9000)",
  "'return ' .. ('-'):rep(9000) .. (' - '):rep(9000)", "'[' .. ('='):rep(100000)",
];
// prettier-ignore
const TABLES = [
  "{}", "{1, 2, 3}", "{'a', 1, {}}", "{[2^31-1] = 1, [-2^31] = 1}", "{err = {}}", "nest(10000)", "range(9000)", "cycle()",
  "powers()", "hostile(error)", "hostile(recurse)", "_G", "string",
];
// prettier-ignore
const FUNCTIONS = [
  "error", "pcall", "recurse", "coroutine.yield", "unpack", "function() return true end", "function() collectgarbage() end",
  "function() error(hostile(error)) end", "coroutine.wrap(recurse)",
];
const OTHERS = ["nil", "true", "cjson.null", "coroutine.create(recurse)", "unpack(range(7900))"];

const KINDS = { n: NUMBERS, s: STRINGS, t: TABLES, f: FUNCTIONS, o: OTHERS } as const;
type Kind = keyof typeof KINDS;

/** Returns argument type lists (letters from KINDS) that are likely to pass the function's type checks. */
function likelyTypes(name: string): readonly string[] {
  if (/^(math|bit)\./.test(name)) return ["n", "nn"];
  if (/^(string|struct)\./.test(name)) return ["sn", "snn", "ss", "ssn", "sss", "ssf", "sst"];
  if (/^(table\.|unpack|next|raw)/.test(name)) return ["t", "tn", "tnn", "tsnn", "tf"];
  return ["s", "t", "n", "f", "sn", "ns", "ff", "fo", "oo", "tt", "snn"];
}

function scriptOf(random: Random, name: string): string {
  const types = random.chance(0.75)
    ? [...random.pick(likelyTypes(name))]
    : Array.from({ length: random.below(5) }, () => random.pick(Object.keys(KINDS)));
  const args = types.map((type) => random.pick(KINDS[type as Kind])).join(", ");
  const call = `use(${name}(${args}))`;
  if (random.chance(0.03))
    return `local function call() return ${call} end fillMemory() return {pcall(call)}`;
  return random.pick([
    `return {${call}}`,
    `return {pcall(function() return ${call} end)}`,
    `return {coroutine.resume(coroutine.create(function() return ${call} end))}`,
  ]);
}

test.each(variants(["bun", "node"] as const, 0))(
  "no call with extreme arguments crashes a node under %s",
  async (runtime) => {
    const flags = { "lua-memory-limit": "20mb", "busy-reply-threshold": 20, loglevel: "warning" };
    const client = await (await startSlotmesh(scope, flags, { runtime })).connect();
    const sha = await client.text("SCRIPT", "LOAD", "return 'intact'");
    const names = (await client.ask("EVAL", LIST_FUNCTIONS, 0)) as string[];
    expect(names.length).toBeGreaterThan(120);
    await seeded(async (random) => {
      for (const name of names)
        for (let i = 0; i < CALLS; i++) {
          const script = scriptOf(random, name);
          // Garbage collector settings persist after the script and would slow down all later scripts.
          const reset = name === "collectgarbage" ? [["EVAL", "collectgarbage('setpause', 200)", 0]] : [];
          const replies = await client
            .pipeline([["EVAL", `${PRELUDE}\n${script}`, 0], ...reset, ["EVALSHA", sha, 0]])
            .catch((error: unknown) => Promise.reject(new Error(`${script}: ${String(error)}`)));
          const head = replies[0]!.raw.toString("latin1", 0, 200);
          expect(head, script).not.toMatch(/interpreter failed|Error compiling/);
          expect(replies.at(-1)!.raw.toString(), script).toBe("$6\r\nintact\r\n");
        }
    });
  },
  600_000,
);
