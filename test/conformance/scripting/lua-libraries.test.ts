// Compares the Lua libraries cjson, cmsgpack, struct and bit with redis-server. Random calls must return the
// same results and raise the same errors.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { LuaExpressions, scriptOf } from "../../support/scripting/lua-expressions.ts";
import { seeded } from "../../support/random.ts";
import { longTest, repetitions } from "../../support/repetitions.ts";
import { startRedis, startSubject } from "../../support/servers.ts";

const BATCHES = repetitions(5, 50);
const BATCH = 100;

const scope = fileScope();
let redis: Client;
let subject: Client;

beforeAll(async () => {
  redis = await (await startRedis(scope)).connect();
  subject = await (await startSubject(scope)).connect();
}, 60_000);

/** Evaluates the calls on both servers. Returns the calls whose results differ, each with both results. */
async function differences(calls: readonly string[]): Promise<string[]> {
  const script = scriptOf(calls);
  const wanted = (await redis.text("EVAL", script, 0)).split("\n");
  const found = (await subject.text("EVAL", script, 0)).split("\n");
  return calls.flatMap((call, i) =>
    wanted[i] === found[i] ? [] : [`${call}\n  redis: ${wanted[i]}\n  ours:  ${found[i]}`],
  );
}

test("random calls return the same results and raise the same errors as in Redis", async () => {
  await seeded(async (random) => {
    const expressions = new LuaExpressions(random);
    for (let done = 0; done < BATCHES; done++)
      expect(await differences(Array.from({ length: BATCH }, () => expressions.call()))).toEqual([]);
  });
});

test.each([
  ["large documents are decoded and encoded as in Redis", "roundTrips"],
  ["truncated and damaged input is decoded as in Redis", "damagedDecodings"],
] as const)("%s", async (_, generator) => {
  await seeded(async (random) => {
    const expressions = new LuaExpressions(random);
    for (let done = 0; done < 8 * BATCHES; done++)
      expect(await differences(expressions[generator]())).toEqual([]);
  });
});

test("cjson encodes infinity and NaN as in Redis, in each mode", async () => {
  const calls = ["'on'", "'null'", "'off'"].flatMap((mode) => [
    `cjson.encode_invalid_numbers(${mode})`,
    "cjson.encode({1 / 0, -1 / 0, 0 / 0, -(0 / 0), {[-1 / 0] = 1}})",
  ]);
  expect(await differences(calls)).toEqual([]);
});

test("the limits on nesting depth and on the number of results are the same as in Redis", async () => {
  const calls = [
    "cjson.encode_max_depth(1000000), cjson.decode_max_depth(1000000)",
    ...[3990, 5000, 7990, 7997, 7998, 7999, 8000, 20000].flatMap((depth) => [
      `cjson.encode(nest(${depth}, 1))`,
      `cjson.encode(nest(${depth}, {a = 1}))`,
      `cjson.decode(string.rep("[", ${depth}) .. string.rep("]", ${depth}))`,
      `cjson.decode(string.rep('{"a":', ${depth / 2}) .. "1" .. string.rep("}", ${depth / 2}))`,
      `#cmsgpack.pack(cmsgpack.unpack(string.rep("\\145", ${depth / 2}) .. "1"))`,
      `#cmsgpack.pack(cmsgpack.unpack(string.rep("\\129\\1", ${depth / 2}) .. "1"))`,
      `select("#", cmsgpack.unpack(string.rep("1", ${depth})))`,
      `(cmsgpack.unpack_limit(string.rep("1", ${depth}), ${depth}))`,
      `select("#", struct.unpack(string.rep("b", ${depth}), string.rep("1", ${depth})))`,
    ]),
    "cmsgpack.unpack('\\221\\255\\255\\255\\255')",
    "cmsgpack.unpack('\\219\\255\\255\\255\\255')",
    "cjson.encode_max_depth(1000), cjson.decode_max_depth(1000)",
  ];
  expect(await differences(calls)).toEqual([]);
});

longTest("a call that would exhaust memory raises an error", async () => {
  const error = (before: string, call: string): Promise<string> =>
    subject.text("EVAL", `${before} return select(2, pcall(function() return ${call} end))`, 0);
  await subject.ok("CONFIG", "SET", "busy-reply-threshold", 0); // disable the time limit, which a busy machine would reach before the memory limit
  const endless = "local t = {} for i = 1, 9 do t[i] = t end";
  expect(await error(endless, "cmsgpack.pack(t)")).toBe("not enough memory");
  expect(await error("cjson.encode_sparse_array(false, 0)", "cjson.encode({[2 ^ 31 - 1] = 1})")).toBe(
    "not enough memory",
  );
  expect(await subject.text("EVAL", "return cjson.encode({1})", 0)).toBe("[1]");
});
