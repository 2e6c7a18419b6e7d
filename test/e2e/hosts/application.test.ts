// One round of the application scenario. The soak `application` runs further rounds.
import { test } from "bun:test";
import { ROUND_TIMEOUT_MS, runScenario } from "../../support/application/scenario.ts";
import { fileScope } from "../../support/cleanup.ts";
import { seeded } from "../../support/random.ts";

const scope = fileScope();

test(
  "an application loses no job, document, event or order through one fault of each kind",
  () => seeded((random) => runScenario(scope, random)),
  ROUND_TIMEOUT_MS,
);
