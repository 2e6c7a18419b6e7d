// The cluster commands and directives of Redis 8 and Valkey 9 during failovers, restarts and migrations.
import { expect } from "bun:test";
import { bedScenario, DURABLE, keyIn, type Testbed } from "./support/testbed.ts";

const WAIT_MS = 20_000;
const shardIds = (bed: Testbed, ...names: string[]): Promise<unknown[]> =>
  Promise.all(names.map((name) => bed.must(name, "CLUSTER MYSHARDID")));

bedScenario(
  "a shard keeps its ID through a failover and restarts",
  { replicas: [2, 0, 0], spares: 1 },
  async (bed) => {
    const [id, ...others] = await shardIds(bed, "m0", "m1", "m2", "s0");
    expect(new Set([id, ...others]).size).toBe(4);
    bed.kill("m0");
    await bed.until(() => bed.isMaster("r0a") || bed.isMaster("r0b"), WAIT_MS);
    await bed.untilAgreed(WAIT_MS);
    expect(await bed.must("m1", "CLUSTER SHARDS")).toHaveLength(4);
    bed.kill("r0a", "r0b", "s0");
    bed.restart("m0", "r0a", "r0b", "s0");
    await bed.cluster.untilHealthy();
    await bed.must("s0", `CLUSTER REPLICATE $${bed.ownerOf(0)}`);
    expect(await shardIds(bed, "m0", "r0a", "r0b", "s0")).toEqual([id, id, id, id]);
  },
);

bedScenario(
  "REPLICATE NO ONE makes a replica the empty master of a new shard",
  { replicas: [2, 0, 0] },
  async (bed) => {
    await bed.fill("m0", 0, 5);
    await bed.until(() => bed.keyCount("r0a", 0) === 5, WAIT_MS);
    for (const name of ["m0", "r0a"]) await bed.must(name, "CLUSTER REPLICATE NO ONE");
    await bed.untilAgreed(WAIT_MS);
    expect([bed.isMaster("r0a"), bed.masterOf("r0b"), bed.ownerOf(0)]).toEqual([true, "m0", "m0"]);
    expect([bed.keyCount("m0", 0), bed.keyCount("r0a", 0)]).toEqual([5, 0]);
    expect(new Set(await shardIds(bed, "m0", "r0a")).size).toBe(2);
    await bed.must("r0a", "CLUSTER REPLICATE $m0");
    await bed.until(() => bed.keyCount("r0a", 0) === 5, WAIT_MS);
  },
);

bedScenario(
  "zones and client addresses are gossiped, also to a restarted node",
  { replicas: [0, 0] },
  async (bed) => {
    await bed.must(
      "m0",
      "CONFIG SET availability-zone west cluster-announce-client-ipv4 127.0.1.9 cluster-announce-client-port 7",
    );
    for (let round = 0; round < 2; round++) {
      await bed.sim.sleep(5000); // compact heartbeats follow the announcement
      expect(await bed.call("m1", `GET ${keyIn(0, 0)}`)).toBe("-MOVED 0 127.0.1.9:7");
      expect(String(await bed.must("m1", "CLUSTER SHARDS"))).toContain("availability-zone,west");
      bed.kill("m1");
      bed.restart("m1");
    }
  },
);

bedScenario(
  "cluster-manual-failover-timeout limits the pause",
  { replicas: [1, 0, 0], directives: { "cluster-manual-failover-timeout": 500 } },
  async (bed) => {
    bed.stallReplication("r0a");
    await bed.fill("m0", 0, 1);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(
      () => ["m0", "r0a"].every((name) => bed.logged(name, "Manual failover timed out").length > 0),
      1000,
    );
  },
);

bedScenario(
  "FLUSHSLOT reaches the replica and the AOF",
  { replicas: [1], directives: DURABLE },
  async (bed) => {
    for (const slot of [1, 2]) await bed.fill("m0", slot, 5);
    await bed.until(() => bed.keyCount("r0a", 2) === 5, WAIT_MS);
    expect(await bed.call("r0a", "CLUSTER FLUSHSLOT 1")).toStartWith("-READONLY");
    await bed.must("m0", "CLUSTER FLUSHSLOT 1 ASYNC");
    await bed.until(() => bed.keyCount("r0a", 1) === 0, WAIT_MS);
    bed.kill("m0");
    bed.restart("m0");
    await bed.cluster.untilHealthy();
    expect([bed.keyCount("m0", 1), bed.keyCount("m0", 2)]).toEqual([0, 5]);
  },
);

bedScenario(
  "CLUSTERSCAN returns every key although a master changes",
  { replicas: [1, 0, 0] },
  async (bed) => {
    const slots = [0, 1, 6000, 16_383];
    for (const slot of slots) await bed.fill(bed.ownerOf(slot)!, slot, 60);
    const found = new Set<string>();
    let cursor = "0";
    do {
      if (found.size > 20 && bed.isMaster("m0")) {
        await bed.must("r0a", "CLUSTER FAILOVER");
        await bed.until(() => !bed.isMaster("m0"), WAIT_MS);
        await bed.untilAgreed(WAIT_MS);
      }
      const owner = bed.ownerOf(Number(await bed.must("m1", `CLUSTER KEYSLOT ${cursor}`)))!;
      const [next, keys] = (await bed.must(owner, `CLUSTERSCAN ${cursor} COUNT 5`)) as [string, string[]];
      for (const key of keys) found.add(key);
      cursor = next;
    } while (cursor !== "0");
    expect(found.size).toBe(60 * slots.length);
  },
);

bedScenario(
  "CLUSTERSCAN waits for a slot that is split between two nodes",
  { replicas: [0, 0] },
  async (bed) => {
    await bed.fill("m0", 5, 3);
    await bed.must("m1", "CLUSTER SETSLOT 5 IMPORTING $m0 TIMEOUT 100");
    await bed.must("m0", "CLUSTER SETSLOT 5 MIGRATING $m1 TIMEOUT 0");
    const [cursor, keys] = (await bed.must("m0", `CLUSTERSCAN 0-${keyIn(0, "-0")}`)) as [string, string[]];
    expect(keys).toEqual([]);
    expect(await bed.call("m0", `CLUSTERSCAN ${cursor}`)).toStartWith("-ASK 5 ");
    const target = bed.server("m1").connect();
    await target.must("ASKING");
    expect(await target.call("CLUSTERSCAN", cursor)).toStartWith("-TRYAGAIN");
  },
);

bedScenario(
  "the shard channels of a transaction are routed as channels",
  { replicas: [1, 0] },
  async (bed) => {
    const publish = `SPUBLISH ${keyIn(0, "channel")} x`;
    const exec = async (name: string, ...lines: string[]): Promise<unknown> => {
      const requests = ["MULTI", ...lines, "EXEC"].map((line) => line.split(" "));
      return (await bed.server(name).connect().pipeline(requests)).at(-1);
    };
    expect(await exec("r0a", publish, "PING")).toEqual([0, "PONG"]);
    expect(await exec("r0a", publish, `GET ${keyIn(0, 0)}`)).toStartWith("-EXECABORT");
    await bed.fill("m0", 0, 1);
    await bed.must("m0", "CLUSTER SETSLOT 0 MIGRATING $m1");
    expect(await exec("m0", publish)).toEqual([0]);
    expect(await exec("m0", publish, `GET ${keyIn(0, 0)}`)).toEqual([0, "0"]);
    bed.kill("m1");
    await bed.until(() => !bed.state("m0").ok, WAIT_MS);
    expect(await exec("m0", publish)).toEqual([0]);
  },
);
