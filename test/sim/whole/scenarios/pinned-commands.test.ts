// What clients see of a pinned database, and what a node refuses in order to keep it whole.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { fill, pinned, run, select, SLOT, totalKeys } from "./support/pinned.ts";
import { bedScenario, DURABLE, keyIn, type Testbed } from "./support/testbed.ts";

const error = (pattern: RegExp) => expect.stringMatching(pattern);
const MOVED = error(new RegExp(`^-MOVED ${SLOT} `));
const SET_DIRECTIVE = "CONFIG SET cluster-pinned-databases";

bedScenario("the owner serves any keys, and other nodes redirect", pinned([1, 0, 0]), async (bed) => {
  const owner = await select(bed, "m0");
  expect(await run(owner, "MSET a 1 b 2, WATCH a b, MULTI, INCR a, RENAME b c, DBSIZE, EXEC")).toContainEqual(
    [2, "OK", 2],
  );
  expect(await run(owner, "MULTI, INCR a, INCR c, EXEC")).toContainEqual([3, 3]);
  const script = "#!lua flags=no-cluster\nreturn redis.call('get', 'a') + redis.call('get', 'c')";
  expect(await owner.call("EVAL", script, 0)).toBe(6);
  expect(await run(owner, "RPUSH list a c, SORT list BY nosort GET *")).toEqual([2, ["3", "3"]]);
  const popped = (await select(bed, "m0")).call("BLPOP", "x", "y", 0);
  await bed.sim.sleep(100);
  await owner.must("RPUSH", "y", "job");
  expect(await popped).toEqual(["y", "job"]);
  expect(await run(owner, `CLUSTER KEYSLOT a, CLUSTER COUNTKEYSINSLOT ${SLOT}`)).toEqual([SLOT, 3]);
  expect(await owner.call("CLUSTER", "GETKEYSINSLOT", SLOT, 2)).toHaveLength(2);
  expect(await bed.call("m0", "MGET a b")).toEqual(error(/^-CROSSSLOT/));
  for (const name of ["m1", "r0a"]) {
    const lines = `GET ${keyIn(8000, "")}, MGET a b, SCAN 0, KEYS *, DBSIZE, RANDOMKEY, FLUSHDB, EVAL return 0`;
    expect(await run(await select(bed, name), lines)).toEqual(Array(8).fill(MOVED));
  }
  await owner.must("WAIT", 1, 0);
  expect(await run(await select(bed, "r0a"), "READONLY, MGET a c, DEL a")).toEqual(["OK", ["3", "3"], MOVED]);
  const replica = await select(bed, "r0a");
  await replica.must("READONLY");
  expect(await replica.call("EVAL", "return redis.call('del', 'a')", 0)).toEqual(MOVED);
});

bedScenario("a request reaches another database only on the same shard", pinned([0, 0, 0]), async (bed) => {
  const owner = await select(bed, "m0");
  await owner.must("MSET", "a", 1, "b", 2);
  const elsewhere = error(/^-CROSSSLOT .* another shard/);
  expect(await run(owner, "MOVE a 2, MOVE a 0, COPY b c DB 2, SWAPDB 1 2")).toEqual(Array(4).fill(elsewhere));
  expect(await owner.call("SWAPDB", 0, 1)).toEqual(error(/Database 0 is sharded/));
  expect(await run(owner, "MULTI, SELECT 2, SET a 1, EXEC")).toContainEqual(error(/^-EXECABORT/));
  expect(await owner.call("EVAL", "redis.call('select', 2) redis.call('set', 'b', 1)", 0)).toEqual(
    error(/non local/),
  );
  expect(await run(owner, "MOVE b 0, COPY a c DB 4, SWAPDB 1 4, KEYS *")).toEqual([1, 1, "OK", ["c"]]);
});

bedScenario(
  "slot statistics and FLUSHSLOT count a database in its own slot",
  pinned([1, 0, 0], { "cluster-slot-stats-enabled": "yes" }),
  async (bed) => {
    const owner = await select(bed, "m0");
    await owner.must("MSET", "a", "x".repeat(50_000), "b", 2);
    const [[, stats]] = (await bed.must("m0", `CLUSTER SLOT-STATS SLOTSRANGE ${SLOT} ${SLOT}`)) as [
      [number, (string | number)[]],
    ];
    const metric = (name: string) => stats[stats.indexOf(name) + 1];
    expect(metric("key-count")).toBe(2);
    expect(metric("network-bytes-in")).toBeGreaterThan(50_000);
    await bed.must("m0", `CLUSTER FLUSHSLOT ${slotOf("b")}`);
    expect(await run(owner, "WAIT 1 0, DBSIZE")).toEqual([1, 2]);
    await bed.must("m0", `CLUSTER FLUSHSLOT ${SLOT}`);
    await bed.until(() => totalKeys(bed, "m0") + totalKeys(bed, "r0a") === 0, 1000);
  },
);

bedScenario("only an empty database lets its slot migrate key by key", pinned([0, 0, 0]), async (bed) => {
  const owner = await select(bed, "m0");
  await fill(owner, 1);
  for (const line of [`SETSLOT ${SLOT} MIGRATING $m1`, `SETSLOT ${SLOT} NODE $m1`, `DELSLOTS ${SLOT}`])
    expect(await bed.call("m0", `CLUSTER ${line}`)).toEqual(error(/pinned database 1.*MIGRATESLOTS/));
  for (const line of ["RESET", "FLUSHSLOTS"])
    expect(await bed.call("m0", `CLUSTER ${line}`)).toEqual(error(/^-ERR/));
  await bed.must("m1", `CLUSTER SETSLOT ${SLOT} IMPORTING $m0`);
  expect(await run(await select(bed, "m1"), "ASKING, SET a 1")).toEqual(["OK", MOVED]);
  await owner.must("FLUSHDB");
  await bed.must("m0", `CLUSTER SETSLOT ${SLOT} MIGRATING $m1`);
  expect(await owner.call("SET", "a", 1)).toEqual(error(/^-TRYAGAIN/));
});

bedScenario("the directive stays on while a database has keys", pinned([0, 0, 0], DURABLE), async (bed) => {
  const owner = await select(bed, "m0");
  await fill(owner, 3);
  await bed.fill("m0", SLOT, 2);
  expect(await bed.call("m0", `${SET_DIRECTIVE} no`)).toEqual(error(/pinned database 1 has keys/));
  expect(await run(owner, "DBSIZE, FLUSHDB")).toEqual([3, "OK"]);
  await bed.must("m0", `${SET_DIRECTIVE} no`);
  expect(await run(owner, "SET b 1, SELECT 1")).toEqual([error(/no longer available/), error(/not allowed/)]);
  await bed.must("m0", "DEBUG LOADAOF");
  expect(totalKeys(bed, "m0")).toBe(2);
});

bedScenario(
  "a database and a replica without the directive exclude each other",
  { replicas: [1, 0, 0], spares: 1 },
  async (bed) => {
    await bed.must("m0", `${SET_DIRECTIVE} yes`);
    const owner = await select(bed, "m0");
    const refusal = error(/^-NOREPLICAS .* cannot store pinned/);
    expect(await run(owner, "SET a 1, MSET a 1 b 2, FUNCTION FLUSH")).toEqual(Array(3).fill(refusal));
    expect(await run(owner, "CLIENT KILL TYPE replica, SET a 1")).toEqual([1, refusal]);
    await bed.must("r0a", `${SET_DIRECTIVE} yes`);
    await bed.sim.sleep(2000);
    expect(await run(owner, "SET a 1, WAIT 1 0")).toEqual(["OK", 1]);
    await bed.must("s0", "CLUSTER REPLICATE $m0");
    await bed.until(() => bed.logged("s0", "cannot store pinned database 1").length > 0, 5000);
    await owner.must("SET", "b", 1);
    await bed.must("s0", `${SET_DIRECTIVE} yes`);
    await bed.until(() => totalKeys(bed, "s0") === 2, 20_000);
  },
);

bedScenario(
  "a replica's AOF loads after each time that the directive is turned off",
  pinned([1, 0, 0], DURABLE),
  async (bed) => {
    for (let round = 0; round < 2; round++) {
      for (const name of ["r0a", "m0"]) await bed.must(name, `${SET_DIRECTIVE} yes`);
      await bed.sim.sleep(2000);
      expect(await run(await select(bed, "m0"), "SET a 1, DEL a, WAIT 1 0")).toEqual(["OK", 1, 1]);
      for (const name of ["m0", "r0a"]) await bed.must(name, `${SET_DIRECTIVE} no`);
    }
    expect(await bed.call("r0a", "DEBUG LOADAOF")).toBe("OK");
  },
);

/** Returns the arguments with which a replica would resume at the current offset of m0. */
async function positionOf(bed: Testbed): Promise<[string, number]> {
  const info = (await bed.must("m0", "INFO replication")) as string;
  const [, replId, offset] = /master_replid:(\w+).*master_repl_offset:(\d+)/s.exec(info)!;
  return [replId!, Number(offset) + 1];
}

async function expectFullSync(bed: Testbed, position: [string, number]): Promise<void> {
  const replica = bed.server("m0").connect();
  await replica.must("REPLCONF", "listening-port", 7000);
  void replica.call("PSYNC", ...position).catch(() => {});
  await bed.sim.sleep(100);
  expect(await bed.must("m0", "INFO stats")).toContain("sync_partial_err:1");
  replica.close();
}

async function restartCleanly(bed: Testbed): Promise<void> {
  void bed.call("m0", "SHUTDOWN NOW").catch(() => {});
  await bed.sim.sleep(100);
  bed.restart("m0");
  await bed.until(() => bed.logged("m0", "Restored the replication position").length > 0, 5000);
  await bed.until(() => bed.state("m0").ok, 5000);
}

// A Redis replica would ignore the failed SELECT, and flush database 0.
bedScenario(
  "after the directive is turned off, no replica resumes before a write to a database",
  pinned([1, 0, 0], DURABLE),
  async (bed) => {
    const position = await positionOf(bed);
    expect(await run(await select(bed, "m0"), "SET a 1, FLUSHDB, WAIT 1 0")).toEqual(["OK", "OK", 1]);
    for (const name of ["m0", "r0a"]) await bed.must(name, `${SET_DIRECTIVE} no`);
    await bed.until(() => bed.logged("r0a", "Successful partial resynchronization").length > 0, 5000);
    await expectFullSync(bed, position);
    await restartCleanly(bed);
    await expectFullSync(bed, position);
  },
);

bedScenario(
  "after a restart, no replica without the directive resumes before a write to a database",
  pinned([1, 0, 0], DURABLE),
  async (bed) => {
    const position = await positionOf(bed);
    expect(await run(await select(bed, "m0"), "SET a 1, FLUSHDB, WAIT 1 0")).toEqual(["OK", "OK", 1]);
    await bed.must("m0", "BGREWRITEAOF");
    await bed.sim.sleep(1000);
    await restartCleanly(bed);
    await expectFullSync(bed, position);
  },
);

bedScenario("a transaction cannot turn the directive off", pinned([0, 0, 0], DURABLE), async (bed) => {
  const key = keyIn(0, "");
  const replies = await run(await select(bed, "m0", 0), `MULTI, INCR ${key}, ${SET_DIRECTIVE} no, EXEC`);
  await bed.must("m0", "DEBUG LOADAOF");
  expect(await bed.call("m0", `GET ${key}`)).toBe("1");
  expect(replies.at(-1)).toEqual([1, error(/Send the command on its own/)]);
});

bedScenario("a restricted user cannot give its scripts wider rules", pinned([0, 0, 0]), async (bed) => {
  await bed.must("m0", "ACL SETUSER app on nopass ~* &* +@all");
  const user = await select(bed, "m0");
  const widen = ["CLIENT", "SETINFO", "SLOTMESH-SCRIPT-USER", "root ~* +@all"];
  const script = ["EVAL", "return redis.call('get', 'secret')", 0];
  await user.mustAll([["AUTH", "app", "x"], widen, script]);
  await bed.must("m0", "ACL SETUSER app resetkeys");
  expect(await user.pipeline([script, widen, script])).toEqual([error(/^-NOPERM/), "OK", error(/^-NOPERM/)]);
});
