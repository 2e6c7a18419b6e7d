// A brief run of the workers scenario. `bun run soak embedded` runs it for longer, and also with PM2.
import { test } from "bun:test";
import { FAULT_COUNT } from "../../../support/embed/workers/faults.ts";
import { runWorkers } from "../../../support/embed/workers/scenario.ts";
import { nodeCluster } from "../../../support/embed/workers/supervisors.ts";
import { RUNTIMES } from "../../../support/install/runtimes.ts";
import { seeded } from "../../../support/random.ts";
import { TEST_TIMEOUT_MS } from "../../../support/timeouts.ts";

test.each([...RUNTIMES])(
  "under %s, workers that are killed, frozen and reloaded lose no acknowledged write",
  (runtime) => seeded((random) => runWorkers(nodeCluster(runtime), random, Array(FAULT_COUNT).keys())),
  TEST_TIMEOUT_MS,
);
