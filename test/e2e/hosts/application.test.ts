// A short round of the application scenario. The soak `application` runs rounds with all faults.
import { test } from "bun:test";
import type { FaultName } from "../../support/application/faults.ts";
import { ROUND_TIMEOUT_MS, runScenario } from "../../support/application/scenario.ts";
import { fileScope } from "../../support/cleanup.ts";
import { seeded } from "../../support/random.ts";

const scope = fileScope();
/**
 * three-hosts.test.ts, revocation.test.ts and e2e/resharding/ cover restarts, new hosts, revocations and moves.
 * sim/whole/hosts/readiness.test.ts covers a silent replication link.
 */
const FAULTS: readonly FaultName[] = [
  "kill the host of the pinned database",
  "cut a host off",
  "back up and restore",
];

test(
  "an application loses no job, document, event or order through a crash, a partition and a backup",
  () => seeded((random) => runScenario(scope, random, FAULTS)),
  ROUND_TIMEOUT_MS,
);
