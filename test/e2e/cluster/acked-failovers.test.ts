// Checks that a failover loses no acknowledged write when `cluster-write-acks` is set.
// Only the long run has these tests. In the default run, test/sim/whole covers the scenario.
import { expect, test } from "bun:test";
import { type Fault, failMasters } from "../../support/clusters/acked-failovers.ts";
import { canBreakNetwork } from "../../support/clusters/breakable-network.ts";
import { seeded } from "../../support/random.ts";
import { IS_LONG_RUN, longTest } from "../../support/repetitions.ts";

const LIMIT_MS = 300_000;

function failOver(fault: Fault): Promise<void> {
  return seeded(async (random) => {
    const report = await failMasters(random, { requiredAcks: 1, replicas: 2 }, fault, 2);
    expect(report).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0, findings: [] });
  });
}

longTest("no acknowledged write is lost when masters are killed", () => failOver("killed"), LIMIT_MS);

if (IS_LONG_RUN)
  test.skipIf(!canBreakNetwork)(
    "no acknowledged write is lost when masters are partitioned",
    () => failOver("cut off"),
    LIMIT_MS,
  );
