// The pause that writing clients see during a rolling restart: manual failovers of several shards at once, the
// shutdown of the old masters, and the failovers back right after their restart.
import { expect } from "bun:test";
import { NO_REPLY } from "../connection.ts";
import { SLOT_COUNT } from "../cluster.ts";
import { shutDown } from "../steps.ts";
import { bedScenario, keyIn, type Layout, longBedScenario, type Testbed } from "./support/testbed.ts";

const MAX_PAUSE_MS = 200;
const FSYNC_MS = 2;
const WRITE_EVERY_MS = 10;
/** The errors that a client may get meanwhile. The old master closes its connections when it shuts down. */
const EXPECTED_ERROR = /^-(MOVED|NOREPLICAS|NOREPLY)/;

/** A client that writes to one shard, follows redirections and retries after errors. */
class Writer {
  ackedAtMs: number;
  longestPauseMs = 0;

  constructor(
    private readonly bed: Testbed,
    private readonly shard: number,
  ) {
    this.ackedAtMs = bed.sim.nowMs;
    void bed.sim.spawn(this.#run());
  }

  async #run(): Promise<void> {
    const { sim, cluster } = this.bed;
    const key = keyIn(Math.round((this.shard * SLOT_COUNT) / cluster.shards.length), "count");
    const servers = cluster.shards[this.shard]!;
    let connection = servers[0]!.connect();
    for (let count = 0; ;) {
      const reply = await connection.call("INCR", key);
      if (typeof reply === "number") {
        expect(reply).toBeGreaterThan(count);
        count = reply;
        this.longestPauseMs = Math.max(this.longestPauseMs, sim.nowMs - this.ackedAtMs);
        this.ackedAtMs = sim.nowMs;
        await sim.sleep(WRITE_EVERY_MS);
        continue;
      }
      expect(String(reply)).toMatch(EXPECTED_ERROR);
      connection.close();
      const target = servers.find(({ host }) => String(reply).includes(` ${host}:`));
      if (target === undefined) await sim.sleep(WRITE_EVERY_MS);
      connection = (target ?? servers.find(({ isRunning }) => isRunning)!).connect();
    }
  }
}

function layout(masters: number, replicas: number, acks: number): Layout {
  const directives = { "cluster-node-timeout": 15_000, "cluster-write-acks": acks, appendonly: "yes" };
  const syncsAtOnce = { ...directives, "repl-diskless-sync-delay": 0 };
  return { replicas: Array(masters).fill(replicas), delayMs: 0.3, directives: syncsAtOnce };
}

/** Returns a scenario in which the first `count` shards fail over together. */
const failingOver =
  (count: number, restartsMasters = true) =>
  async (bed: Testbed): Promise<void> => {
    const { sim } = bed;
    for (const server of bed.cluster.servers) server.volume.fsyncMs = FSYNC_MS;
    const shards = Array.from({ length: count }, (_, i) => i);
    const writers = shards.map((shard) => new Writer(bed, shard));
    await sim.sleep(500);

    async function failOver(from: string, to: string): Promise<void> {
      await sim.until(
        `${to} is in sync`,
        () => bed.server(to).node?.cluster?.state.replication.masterLinkUp === true,
        5000,
        1,
      );
      await bed.must(to, "CLUSTER FAILOVER");
      await sim.until(`${from} is a replica`, () => !bed.isMaster(from), 15_000, 1);
    }
    async function untilAllWrite(): Promise<void> {
      const sinceMs = sim.nowMs;
      await sim.until("all writes succeed", () => writers.every(({ ackedAtMs }) => ackedAtMs > sinceMs));
    }

    await Promise.all(
      shards.map(async (i) => {
        await failOver(`m${i}`, `r${i}a`);
        if (restartsMasters) await shutDown(sim, bed.server(`m${i}`));
      }),
    );
    await untilAllWrite();
    if (restartsMasters) bed.restart(...shards.map((i) => `m${i}`));
    await Promise.all(shards.map((i) => failOver(`r${i}a`, `m${i}`)));
    await untilAllWrite();
    await Promise.all(shards.map((i) => failOver(`m${i}`, `r${i}a`)));
    await untilAllWrite();
    expect(Math.max(...writers.map(({ longestPauseMs }) => longestPauseMs))).toBeLessThan(MAX_PAUSE_MS);
  };

bedScenario(
  "two shards fail over together with a short pause, with cluster-write-acks",
  layout(3, 2, 1),
  failingOver(2),
);
bedScenario("all shards fail over together with a short pause", layout(4, 1, 0), failingOver(4));
bedScenario(
  "the old master acknowledges writes at once if it is the only replica",
  layout(3, 1, 1),
  failingOver(1, false),
);
longBedScenario(
  "a third of twelve shards fail over together with a short pause",
  layout(12, 2, 0),
  failingOver(4),
);

bedScenario(
  "a write that waits for a slow replica is answered before a failover",
  layout(3, 2, 0),
  async (bed) => {
    const key = keyIn(0, "count");
    await bed.must("m0", `INCR ${key}`);
    bed.pause("r0b");
    const reply = bed.server("m0").connect().call("INCR", key);
    await bed.sim.sleep(10);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.sim.sleep(300);
    bed.resume("r0b");
    expect(await reply).toBe(2);
    await bed.until(() => bed.isMaster("r0a"), 20);
  },
);

bedScenario("a write that cannot commit does not prevent a failover", layout(3, 2, 2), async (bed) => {
  const key = keyIn(0, "count");
  await bed.must("m0", `INCR ${key}`);
  bed.pause("r0b");
  const reply = bed.server("m0").connect().call("INCR", key);
  await bed.sim.sleep(10);
  await bed.must("r0a", "CLUSTER FAILOVER");
  await bed.until(() => bed.isMaster("r0a"), 3000);
  expect(await reply).toBe(NO_REPLY);
  bed.resume("r0b");
});
