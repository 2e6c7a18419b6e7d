// Kills or pauses the source or the target during atomic slot migrations, with four sample faults. test/long
// covers more faults and timings.
import { test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { seeded } from "../support/random.ts";
import { MigrationFaults } from "../support/migration-faults.ts";

const scope = fileScope();
const LIMIT_MS = 300_000;

test(
  "an atomic slot migration ends without intervention and loses no key when its source or target fails",
  () =>
    seeded(async (random) => {
      const moves = await MigrationFaults.begin(scope, random);
      await moves.injectFault("source", "killed", random);
      await moves.injectFault("target", "killed and replaced", random);
      await moves.injectFault("source", "stopped and replaced", random);
      await moves.injectFault("target", "stopped", random);
      await moves.expectNoStagedKeys();
    }),
  LIMIT_MS,
);
