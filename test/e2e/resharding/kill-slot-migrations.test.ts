// Kills or pauses the source or the target during atomic slot migrations, with sample faults. test/long
// covers more faults and timings. Only the long run has this test. In the default run, test/sim/whole covers
// the scenario.
import { fileScope } from "../../support/cleanup.ts";
import { seeded } from "../../support/random.ts";
import { MigrationFaults } from "../../support/migration/migration-faults.ts";
import { longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const LIMIT_MS = 300_000;
const FAULTS = [
  ["source", "killed"],
  ["target", "killed and replaced"],
  ["source", "stopped and replaced"],
  ["target", "stopped"],
] as const;

longTest(
  "an atomic slot migration ends without intervention and loses no key when its source or target fails",
  () =>
    seeded(async (random) => {
      const moves = await MigrationFaults.begin(scope, random);
      for (const [victim, fault] of FAULTS) await moves.injectFault(victim, fault, random);
      await moves.expectNoStagedKeys();
    }),
  LIMIT_MS,
);
