// Tests scripts that crash or stall the Lua interpreter. Each such script must get an error, and the node
// must keep its keys, cached scripts and functions. Stack sizes and heap limits differ between runtimes, so
// the tests run under Bun and Node.js.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

/**
 * Lua code that overflows the stack, because the pattern matcher recurses once per `a?`. The code uses only
 * string methods, so that it can also run while a function library loads.
 */
const OVERFLOW = "local a = 'a' a:rep(300000):find(('a?'):rep(300000))";
const OVERFLOW_ERROR = "-ERR stack overflow in the Lua interpreter";
const EXHAUST = `local s = ('x'):rep(1e6) s = s${" .. s".repeat(100)}`;
const MEMORY_ERROR = "-ERR not enough memory for the script";
const BACKTRACK = "local a = 'a' a:rep(40):find(('a*'):rep(40) .. 'b')";
/** Builds `t`, which contains the same emptied table of 4096 slots 5^12 times. */
const SLOW_TO_ENCODE =
  "local t = {} for i = 1, 4096 do t[i] = i end for i = 1, 4096 do t[i] = nil end for i = 1, 12 do t = {t, t, t, t, t} end";
const TOO_LONG = "-ERR Script timed out at a point where it cannot be suspended";

const library = (name: string, body: string, whileLoading = ""): string =>
  `#!lua name=${name}\n${whileLoading}\nredis.register_function('${name}', function(KEYS) ${body} end)`;

describe.each(variants(["bun", "node"] as const, 0))("under %s", (runtime) => {
  let server: Server;
  let client: Client;
  let sha: string;
  const evaluate = (script: string) => client.ask("EVAL", script, 0);

  beforeAll(async () => {
    server = await startSlotmesh(scope, { "lua-memory-limit": "32mb", "cluster-enabled": "no" }, { runtime });
    client = await server.connect();
    await client.ok("SET", "kept", "value");
    sha = await client.text("SCRIPT", "LOAD", "return redis.call('get', 'kept')");
    await client.text(
      "FUNCTION",
      "LOAD",
      library("kept", "return redis.call('get', key)", "local key = 'kept'"),
    );
  });

  async function expectIntact(): Promise<void> {
    expect(await client.ask("EVALSHA", sha, 0)).toBe("value");
    expect(await client.ask("FCALL", "kept", 0)).toBe("value");
  }

  describe.each([
    ["a stack overflow", OVERFLOW, OVERFLOW_ERROR],
    ["exhausted memory", EXHAUST, MEMORY_ERROR],
  ])("%s", (_, code, error) => {
    test("aborts a script and a function", async () => {
      expect(await evaluate(code)).toBe(error);
      await client.text("FUNCTION", "LOAD", "REPLACE", library("failing", code));
      expect(await client.ask("FCALL", "failing", 0)).toBe(error);
      expect(await client.ask("FUNCTION", "DELETE", "failing")).toBe("OK");
      await expectIntact();
    });

    test("fails FUNCTION LOAD REPLACE and keeps the existing library", async () => {
      let reply: unknown;
      const isInTime = async (): Promise<boolean> => {
        reply = await client.ask("FUNCTION", "LOAD", "REPLACE", library("kept", "return 1", code));
        return !String(reply).includes("FUNCTION LOAD timeout"); // on a busy machine, the load can time out before the code fails
      };
      await eventually(isInTime, "the library fails within its time limit");
      expect(reply).toBe(`-ERR Error registering functions: ${error.slice(1)}`);
      await expectIntact();
    });

    test("fails one command of a transaction", async () => {
      await client.mustAll([["MULTI"], ["EVAL", code, 0], ["EVALSHA", sha, 0]]);
      expect(await client.ask("EXEC")).toEqual([error, "value"]);
    });
  });

  test.each([
    `pcall(function() ${OVERFLOW} end)`,
    `xpcall(error, function() ${OVERFLOW} end)`,
    `coroutine.resume(coroutine.create(function() ${OVERFLOW} end))`,
    `return setmetatable({}, {__index = function() ${OVERFLOW} end}).x`,
    `error(setmetatable({}, {__index = function() ${OVERFLOW} end}))`,
    `table.sort({1, 2, 3}, function() ${OVERFLOW} end)`,
    `load(function() ${OVERFLOW} end)`,
    "string.gsub(('a'):rep(300000), ('a?'):rep(300000), '')",
    "string.gmatch(('a'):rep(300000), ('a?'):rep(300000))()",
  ])("a stack overflow aborts the whole script: %s", async (script) => {
    expect(await evaluate(script)).toBe(OVERFLOW_ERROR);
    await expectIntact();
  });

  test("a pattern that overflows the stack only in some runtimes matches or fails cleanly", async () => {
    const reply = await evaluate("return string.find(string.rep('a',30000), string.rep('a?',30000))");
    expect([1, OVERFLOW_ERROR]).toContain(reply as string);
  });

  test("writes before the failure are kept and replicated, also after a suspension", async () => {
    const flags = { "cluster-enabled": "no" };
    const master = await startSlotmesh(scope, { ...flags, "busy-reply-threshold": 1 }, { runtime });
    const [writer, reader] = [await master.connect(), await (await startSlotmesh(scope, flags)).connect()];
    await reader.ok("REPLICAOF", "127.0.0.1", master.port);
    await eventually(async () => (await reader.text("INFO")).includes("master_link_status:up"), "sync");
    for (const delay of ["", "for i = 1, 5e6 do end"]) {
      const script = `redis.call('incr', 'n') ${delay} redis.call('incr', 'n') ${OVERFLOW} redis.call('del', 'n')`;
      expect(await writer.ask("EVAL", script, 0)).toBe(OVERFLOW_ERROR);
    }
    expect(await writer.ask("GET", "n")).toBe("4");
    await eventually(async () => (await reader.ask("GET", "n")) === "4", "the replica has the writes");
  });

  test.each([
    ["return {unpack({1,2,3},0,2147483647)}", /too many results to unpack/],
    ["return {unpack({1,2,3},-2147483648,2147483647)}", /too many results to unpack/],
    ["return {unpack({1,2,3},-2147483647)}", /too many results to unpack/],
    ["error(_G)", /^-ERR unknown error/],
    ["error(setmetatable({}, {__index = function() error('again') end}))", /^-ERR unknown error/],
    ["error(setmetatable({}, {__index = {err = 'MINE inherited'}}))", /^-MINE inherited/],
    ["redis.log(0/0, 'text')", /Invalid log level/],
    ["local t = {} t[1] = t t[2] = t return t", /^-ERR the script's reply has more elements/],
  ])("%s is an error", async (script, error) => {
    expect(await evaluate(script)).toMatch(error);
    await expectIntact();
  });

  test.each([
    [
      "pcall passes thousands of arguments",
      `local t = {} for i = 1, 7000 do t[i] = 'v' .. i end
       local function check(...)
         collectgarbage()
         for i, v in ipairs({...}) do assert(v == 'v' .. i) end
         return select('#', ...)
       end
       for i = 1, 10 do assert(select(2, pcall(check, unpack(t))) == 7000) end
       return 1`,
    ],
    [
      "a vararg function with many parameters fits on the stack (CVE-2014-5461)",
      `local names = {} for i = 1, 190 do names[i] = 'p' .. i end
       local f = loadstring('return function(' .. table.concat(names, ',') .. ', ...) return p190, ... end')()
       local kept = {}
       for i = 1, 300 do
         kept[i] = coroutine.wrap(function() coroutine.yield() return f() == nil end)
         kept[i]()
       end
       for i = 1, 300 do assert(kept[i]()) end
       collectgarbage()
       return 1`,
    ],
    [
      "a reader that collects garbage does not free the chunk name (CVE-2025-49844)",
      `local calls, kept = 0, {}
       local f, message = load(function()
         calls = calls + 1
         collectgarbage()
         for i = 1, 2000 do kept[#kept + 1] = calls .. ':' .. i end
         return ({'', '(('})[calls]
       end)
       assert(message:find('^%(load%):1:'), message)
       return 1`,
    ],
    [
      "load rejects bytecode after an empty first piece",
      `local calls = 0
       local f = load(function()
         calls = calls + 1
         if calls == 2 then return string.dump(function() return 'ran' end) end
       end)
       assert(not f or f() ~= 'ran')
       return 1`,
    ],
    [
      "a reply that does not fit into Lua's memory does not reach the client",
      `redis.call('setrange', 'large', 40e6, 'x')
       assert(not pcall(redis.call, 'get', 'large'))
       return redis.call('del', 'large')`,
    ],
    [
      "commands run at the deepest nesting of C calls",
      `local depth = 0
       local function descend() depth = redis.call('incr', 'depth') string.gsub('a', 'a', descend) end
       assert(not pcall(descend))
       assert(depth > 150 and depth == tonumber(redis.call('get', 'depth')))
       return 1`,
    ],
    [
      "the codecs reach their deepest nesting",
      `local json = cjson.new()
       json.encode_max_depth(1e6) json.decode_max_depth(1e6)
       local text = ('['):rep(7990) .. '1' .. (']'):rep(7990)
       assert(json.encode(json.decode(text)) == text)
       assert(not pcall(cmsgpack.unpack, ('\\129'):rep(1e5)))
       return 1`,
    ],
    [
      "long numbers and error texts take linear time",
      `assert(tonumber(('z'):rep(2e6), 36) == 2^64)
       assert(cjson.decode('0x1.' .. ('0'):rep(1e6) .. '1p4') == 16)
       assert(#redis.error_reply('E x' .. ('\\n'):rep(2e6) .. 'y').err == 2e6 + 4)
       return 1`,
    ],
  ])("%s", async (_, script) => {
    expect(await evaluate(script)).toBe(1);
    await expectIntact();
  });

  test("a script that catches its memory error leaves no garbage that makes later scripts fail", async () => {
    const fill = "local t pcall(function() while true do t = {t} end end) return 1";
    expect(await evaluate(fill)).toBe(1);
    expect(await evaluate(`return #'${"x".repeat(1e6)}'`)).toBe(1e6);
    await expectIntact();
  });

  test("FUNCTION LOAD times out on an endless pattern match", async () => {
    const reply = await client.ask("FUNCTION", "LOAD", library("endless", "return 1", BACKTRACK));
    expect(reply).toBe("-ERR Error registering functions: ERR FUNCTION LOAD timeout");
    await expectIntact();
  });

  describe("with a short time limit", () => {
    beforeAll(() => client.ok("CONFIG", "SET", "busy-reply-threshold", 20));

    test.each([
      BACKTRACK,
      "while true do string.rep('', 2^31 - 1) end",
      `${SLOW_TO_ENCODE} cmsgpack.pack(t)`,
      `${SLOW_TO_ENCODE} cjson.encode(t)`,
      "error(setmetatable({}, {__index = function() while true do end end}))",
      "local function spin() while true do end end while true do xpcall(spin, spin) end",
    ])("code that cannot be suspended is aborted: %s", async (script) => {
      // Run the script in a transaction, where a script is never suspended. Outside a transaction, a late
      // first time check could suspend the script instead of aborting it.
      await client.mustAll([["MULTI"], ["EVAL", script, 0]]);
      expect(await client.ask("EXEC")).toEqual([expect.stringContaining(TOO_LONG)]);
      await expectIntact();
    });

    longTest("a script that has already been suspended is aborted in an endless pattern match", async () => {
      expect(await evaluate(`for i = 1, 2e7 do end ${BACKTRACK}`)).toBe(TOO_LONG);
      await expectIntact();
    });

    test("a script is interrupted after a few slow JSON paths", async () => {
      await client.ok("JSON.SET", "zeros", "$", JSON.stringify(Array(1000).fill(0)));
      // These calls are too few for the hook, which counts Lua instructions.
      const script = "for i = 1, 10000 do redis.call('JSON.GET', 'zeros', '$[?($[*] == 1)]') end";
      await client.mustAll([["MULTI"], ["EVAL", script, 0]]);
      expect(await client.ask("EXEC")).toEqual([expect.stringContaining(TOO_LONG)]);
    });

    test("SCRIPT KILL stops a script that spreads its instructions over many pcalls", async () => {
      const killer = await server.connect();
      const reply = evaluate(
        "local function f(n) if n > 0 then for i = 1, 50 do pcall(f, n - 1) end end end f(30)",
      );
      await eventually(async () => (await killer.ask("SCRIPT", "KILL")) === "OK", "SCRIPT KILL");
      expect(await reply).toMatch(/Script killed by user/);
    });
  });
});

test("FUNCTION RESTORE rejects a library with an endless loop", async () => {
  const client = await (await startSlotmesh(scope)).connect();
  const code = Buffer.from("#!lua name=endless\nwhile true do end");
  const FUNCTION_OPCODE = 0xf5;
  const dump = Buffer.from(payload([FUNCTION_OPCODE, code.length, ...code]));
  expect(await client.ask("FUNCTION", "RESTORE", dump)).toMatch(/FUNCTION LOAD timeout/);
});
