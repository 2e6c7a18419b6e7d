import { expect } from "bun:test";
import { Cluster } from "../cluster.ts";
import { scenario } from "../steps.ts";
import { Export } from "./support/atomic-migration.ts";
import { bedScenario, keyIn } from "./support/testbed.ts";

scenario("a node reads a large request although one clock reading uses up its time slice", async (sim) => {
  const [server] = (await Cluster.start(sim, { masters: 1 })).servers;
  server!.process!.readingMs = 2;
  expect(await server!.call("APPEND", "key", "x".repeat(100_000))).toBe(100_000);
});

bedScenario(
  "a target reports its progress through a snapshot, so that the source does not time out",
  { replicas: [0, 0, 0] },
  async (bed) => {
    await bed.must("m0", "CONFIG SET rdbcompression no");
    for (let n = 0; n < 100; n++) await bed.server("m0").must("SET", keyIn(0, n), "x".repeat(40_000));
    const migration = await Export.start(bed, "m0", "m1");
    await bed.until(() => migration.job.phase === "snapshot", 1000);
    const { ackedAtMs } = migration.job;
    await bed.until(() => migration.job.ackedAtMs !== ackedAtMs, 5000);
    expect(migration.job.phase).toBe("snapshot");
    expect((await migration.result(20_000)).phase).toBe("done");
  },
);
