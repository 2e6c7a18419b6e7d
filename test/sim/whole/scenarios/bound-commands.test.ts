// On a bound connection, the owner of the pinned database answers Pub/Sub, INFO and SCAN like a single server.
import { expect } from "bun:test";
import { Server } from "../server.ts";
import { scenario, start } from "../steps.ts";
import { Export } from "./support/atomic-migration.ts";
import { BIND, bind } from "./support/bound.ts";
import { moveDatabase, pinned, run } from "./support/pinned.ts";
import { bedScenario, keyIn } from "./support/testbed.ts";

bedScenario("Pub/Sub and INFO are routed to the owner", pinned([1, 0, 0]), async (bed) => {
  expect(await bed.call("m0", BIND.join(" "))).toMatch(/^-ERR .*pinned database/);
  for (const name of ["m1", "r0a"]) {
    const connection = await bind(bed, name);
    expect(await run(connection, "READONLY, PING")).toEqual(["OK", "PONG"]);
    for (const reply of await run(
      connection,
      "INFO, PUBLISH c 1, SSUBSCRIBE a b, SUBSCRIBE c, PUBSUB NUMPAT",
    ))
      expect(reply).toMatch(/^-MOVED 545 /);
    expect(await run(connection, "RESET, PUBLISH c 1")).toEqual(["RESET", 0]);
  }
});

bedScenario("shard channels need no slot and remain one namespace", pinned([0, 0, 1]), async (bed) => {
  const channel = keyIn(16_000, "");
  const [publisher, bound, ordinary] = [
    await bind(bed, "m0"),
    await bind(bed, "m0"),
    bed.server("r2a").connect(),
  ];
  for (const each of [bound, ordinary]) await each.must("SSUBSCRIBE", channel);
  await bound.must("SSUBSCRIBE", keyIn(1, ""));
  await (await Export.start(bed, "m0", "m1", [1])).result();
  await publisher.must(
    "EVAL",
    "#!lua\nredis.call('SET', 'a', 1) redis.call('SPUBLISH', ARGV[1], 1)",
    0,
    channel,
  );
  expect((await run(publisher, `MULTI, GET a, SPUBLISH ${channel} 2, INFO nothing, EXEC`))[4]).toEqual([
    "1",
    1,
    "",
  ]);
  await bed.sim.sleep(50);
  await bed.must("m2", `SPUBLISH ${channel} 3`);
  await bed.sim.sleep(50);
  for (const { pushes } of [bound, ordinary])
    expect(pushes).toEqual(["1", "2", "3"].map((n) => ["smessage", channel, n]));
});

bedScenario(
  "Pub/Sub needs a majority, but not full coverage",
  pinned([0, 0, 0], { "cluster-require-full-coverage": "yes" }),
  async (bed) => {
    const [publisher, subscriber] = [await bind(bed, "m0"), await bind(bed, "m0")];
    await subscriber.must("SUBSCRIBE", "c");
    bed.kill("m2");
    await bed.until(() => !bed.state("m0").ok, 10_000);
    expect(await run(publisher, "PUBLISH c 1, MULTI, PUBLISH c 2, EXEC")).toEqual([1, "OK", "QUEUED", [1]]);
    bed.kill("m1");
    await bed.until(() => subscriber.isClosed, 10_000);
    expect(await publisher.call("PUBLISH", "c", 3)).toMatch(/^-CLUSTERDOWN/);
  },
);

bedScenario("SCAN continues in scripts and across moves", pinned([0, 0, 0]), async (bed) => {
  const keys = Array.from({ length: 900 }, (_, n) => (n < 300 ? `key:${n}` : `{${n % 4}}${n}`));
  const connections = [await bind(bed, "m0"), await bind(bed, "m1")];
  await connections[0]!.mustAll(keys.map((key) => ["SET", key, 1]));
  const script = "return redis.call('SCAN', tostring(tonumber(ARGV[1])), 'COUNT', 40)";
  const found = new Set<string>();
  let [cursor, calls, owner] = ["0", 0, 0];
  do {
    const request = calls % 2 === 0 ? ["SCAN", cursor, "COUNT", 40] : ["EVAL", script, 0, cursor];
    const [next, batch] = (await connections[owner]!.must(...request)) as [string, string[]];
    for (const key of batch) found.add(key);
    cursor = next;
    expect(++calls).toBeLessThan(200);
    if (calls % 6 > 0) continue;
    await moveDatabase(bed, `m${owner}`, `m${1 - owner}`);
    owner = 1 - owner;
  } while (cursor !== "0");
  expect(found).toEqual(new Set(keys));
});

scenario("a solo node binds connections", async (sim) => {
  const server = await start(sim, new Server(sim, 1, { "cluster-pinned-databases": "yes" }));
  expect(server.node!.cluster!.state.solo).toBe(true);
  const connection = server.connect();
  await connection.mustAll([["SELECT", 1], BIND]);
  expect(await run(connection, "SET a 1, SPUBLISH c 1, SCAN 0")).toEqual(["OK", 0, ["0", ["a"]]]);
});

bedScenario("an empty script user removes the restriction", pinned([0, 0, 0]), async (bed) => {
  const connection = await bind(bed, "m0");
  for (const [user, reply] of [
    ["app", /^-ERR/],
    ["", /^PONG/],
  ] as const) {
    await connection.must("CLIENT", "SETINFO", "SLOTMESH-SCRIPT-USER", user);
    expect(await connection.call("EVAL", "return redis.call('PING')", 0)).toMatch(reply);
  }
});
