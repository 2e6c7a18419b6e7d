// What the nodes of a healthy cluster reply to clients that do not route their requests.
import { expect } from "bun:test";
import { parseInfo } from "../../../support/info.ts";
import { PORT } from "../connection.ts";
import { bedScenario } from "./support/testbed.ts";

const LAYOUT = { replicas: [1, 1, 1] };

bedScenario("a replica redirects writes, and also reads unless READONLY is set", LAYOUT, async (bed) => {
  const moved = `-MOVED 12539 ${bed.server("m2").host}:${PORT}`;
  expect(await bed.call("m0", "SET key value")).toBe(moved);
  await bed.must("m2", "SET key value");
  await bed.until(() => bed.keyCount("r2a", 12_539) === 1, 1000);
  const client = bed.server("r2a").connect();
  expect(await client.call("GET", "key")).toBe(moved);
  await client.must("READONLY");
  expect(await client.call("GET", "key")).toBe("value");
  expect(await client.call("SET", "key", "other")).toBe(moved);
  await client.must("READWRITE");
  expect(await client.call("GET", "key")).toBe(moved);
  expect(await client.call("MGET", "a", "b")).toBe("-CROSSSLOT Keys in request don't hash to the same slot");
});

bedScenario("CLUSTER INFO reports the state, slots, epochs and message counts", LAYOUT, async (bed) => {
  await bed.sim.sleep(5000);
  for (const name of bed.names) {
    const info = Object.fromEntries(parseInfo(String(await bed.must(name, "CLUSTER INFO"))));
    expect(info).toMatchObject({
      cluster_state: "ok",
      cluster_slots_assigned: "16384",
      cluster_slots_ok: "16384",
      cluster_slots_pfail: "0",
      cluster_slots_fail: "0",
      cluster_known_nodes: "6",
      cluster_size: "3",
      cluster_current_epoch: String(bed.state(name).currentEpoch),
      cluster_my_epoch: String(bed.state(bed.masterOf(name) ?? name).myself.configEpoch),
      total_cluster_links_buffer_limit_exceeded: "0",
    });
    for (const direction of ["sent", "received"]) {
      const countOf = (kind: string) => Number(info[`cluster_stats_messages_${kind}${direction}`] ?? 0);
      expect(countOf("ping_")).toBeGreaterThan(0);
      expect(countOf("")).toBeGreaterThanOrEqual(countOf("ping_") + countOf("pong_") + countOf("meet_"));
    }
  }
});

const WRITE = "redis.call('get', KEYS[1]) return redis.call('incr', KEYS[1])";
const READ = "return redis.call('get', KEYS[1])";
const LIBRARY = `#!lua name=counter
redis.register_function('write', function(KEYS) ${WRITE} end)
redis.register_function{function_name='read', callback=function(KEYS) ${READ} end, flags={'no-writes'}}`;

bedScenario("a replica redirects a script that writes, and runs one that reads", LAYOUT, async (bed) => {
  const moved = `-MOVED 12539 ${bed.server("m2").host}:${PORT}`;
  const [master, client] = [bed.server("m2").connect(), bed.server("r2a").connect()];
  await master.must("FUNCTION", "LOAD", LIBRARY);
  await master.must("SET", "key", 1);
  await master.must("WAIT", 1, 0);
  await client.must("READONLY");
  const load = async (script: string): Promise<string> => String(await client.must("SCRIPT", "LOAD", script));
  const run = async (request: readonly string[]): Promise<unknown> => client.call(...request, 1, "key");
  const transact = async (request: readonly string[], first = ["GET", "key"]): Promise<unknown[]> =>
    (await client.pipeline([["MULTI"], first, [...request, 1, "key"], ["EXEC"]])).slice(2);

  const catches = "pcall(redis.call, 'incr', KEYS[1]) redis.pcall('incr', KEYS[1]) return 1";
  const publishes = `redis.call('publish', 'channel', 1) ${WRITE}`;
  for (const script of [WRITE, catches, publishes])
    for (const request of [
      ["EVAL", script],
      ["EVALSHA", await load(script)],
    ]) {
      expect(await run(request)).toBe(moved);
      expect(await transact(request)).toEqual(["QUEUED", moved]);
      expect(await transact(request, ["PUBLISH", "channel", "1"])).toEqual(["QUEUED", moved]);
    }
  expect((await bed.server("r2a").info("commandstats"))["cmdstat_publish"]).toStartWith("calls=0,");

  const declared = `#!lua\n${WRITE}`;
  for (const request of [
    ["EVAL", declared],
    ["EVALSHA", await load(declared)],
    ["FCALL", "write"],
  ]) {
    expect(await run(request)).toBe(moved);
    expect(await transact(request)).toEqual([moved, expect.stringMatching(/^-EXECABORT/)]);
  }

  const reads = [
    ["EVAL", READ],
    ["EVALSHA", await load(READ)],
    ["EVAL", `#!lua flags=no-writes\n${READ}`],
    ["FCALL", "read"],
  ];
  for (const request of reads) {
    expect(await run(request)).toBe("1");
    expect(await transact(request)).toEqual(["QUEUED", ["1", "1"]]);
  }
  expect(await run(["EVAL_RO", WRITE])).toStartWith("-ERR Write commands are not allowed");
  expect(await client.call("EVAL", "return redis.call('flushall')", 0)).toStartWith("-READONLY");
});
