// Fails masters under load: kills them while their replicas lag, or partitions them from the other nodes. No
// acknowledged write may be lost, and no older value may reappear.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { AckedFailovers, type ShardOptions } from "../../support/clusters/acked-failovers.ts";
import { canBreakNetwork } from "../../support/clusters/breakable-network.ts";
import { seeded } from "../../support/random.ts";
import { timedLoops } from "../../support/repetitions.ts";

/** A client can overwrite a lost value before it reads the key, so one failover may not show a loss. */
const MAX_CONTROL_FAILOVERS = 10;
const rounds = timedLoops(4);

const ASYNC: ShardOptions = { flags: { "async-replication": "yes" }, replicas: 1 };
const SAFE: [string, ShardOptions][] = [
  ["default settings and one replica", { flags: { appendonly: "yes" }, replicas: 1 }],
  ["cluster-write-acks 1, two replicas and no files", { flags: { "cluster-write-acks": 1 }, replicas: 2 }],
];

describe.skipIf(!canBreakNetwork).each(["killed", "cut off"] as const)("when masters are %s", (fault) => {
  describe("with async-replication", () => {
    const scope = fileScope();

    // This control proves that the fault destroys writes and that the clients detect the loss.
    test("acknowledged writes are lost", () =>
      seeded(async (random) => {
        const failovers = await AckedFailovers.begin(scope, random, ASYNC);
        while (failovers.losses === 0 && failovers.count < MAX_CONTROL_FAILOVERS)
          await failovers.injectFault(fault);
        await failovers.end();
        console.log(`${failovers.count} masters ${fault} with async-replication: ${failovers.losses} losses`);
        expect(failovers.losses).toBeGreaterThan(0);
      }));
  });

  describe.each(SAFE)("with %s", (name, options) => {
    const scope = fileScope();

    test("no acknowledged write is lost", () =>
      seeded(async (random) => {
        const failovers = await AckedFailovers.begin(scope, random, options);
        for (const _ of rounds(3)) await failovers.injectFault(fault);
        const report = await failovers.end();
        console.log(`${failovers.count} masters ${fault} with ${name}: ${failovers.losses} losses`);
        expect(report).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0, findings: [] });
      }));
  });
});
