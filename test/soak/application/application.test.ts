// The application scenario, until the deadline of the soak. Without a deadline, it runs one round.
import { test } from "bun:test";
import { ALL_FAULTS } from "../../support/application/faults.ts";
import { ROUND_TIMEOUT_MS, runScenario } from "../../support/application/scenario.ts";
import { fileScope } from "../../support/cleanup.ts";
import { seeded } from "../../support/random.ts";
import { soakDeadlineAtMs } from "../../support/repetitions.ts";

const scope = fileScope();
const remainingMs = (): number => Math.max(0, (soakDeadlineAtMs ?? 0) - Date.now());

test(
  "an application loses no job, document, event or order through rounds of faults",
  () => seeded((random) => runScenario(scope, random, ALL_FAULTS, () => remainingMs() > 0)),
  remainingMs() + ROUND_TIMEOUT_MS,
);
