// Kills, pauses or partitions a node (the victim) during an atomic slot migration. The test cycles through all
// combinations of victim and fault, in a random order.
import { test } from "bun:test";
import { canBreakNetwork } from "../../support/clusters/breakable-network.ts";
import { fileScope } from "../../support/cleanup.ts";
import { FAULTS, MigrationFaults, VICTIMS } from "../../support/migration/migration-faults.ts";
import { seeded } from "../../support/random.ts";
import { timedLoops } from "../../support/repetitions.ts";

const scope = fileScope();
const rounds = timedLoops(1);
const CASES = FAULTS.filter((fault) => canBreakNetwork || !fault.startsWith("cut off")).flatMap((fault) =>
  VICTIMS.map((victim) => ({ victim, fault })),
);

test("an atomic slot migration ends without intervention and loses no key when a node fails", () =>
  seeded(async (random) => {
    const migrations = await MigrationFaults.begin(scope, random);
    const cases = random.shuffle(CASES);
    for (const round of rounds(cases.length)) {
      const { victim, fault } = cases[round % cases.length]!;
      const { phase, hasMoved, endedAfterMs, unreplicated } = await migrations.injectFault(
        victim,
        fault,
        random,
      );
      await migrations.expectNoStagedKeys();
      console.log(
        `the ${victim} was ${fault} in phase ${phase}: the slots ${hasMoved ? "moved" : "stayed"} after ` +
          `${Math.round(endedAfterMs)} ms, ${unreplicated} acknowledged writes that no surviving node had`,
      );
    }
  }));
