// A brief run of the workers scenario. `bun run soak embedded` runs it for longer, and also with PM2.
import { test } from "bun:test";
import { FAULTS } from "../../../support/embed/workers/faults.ts";
import { runWorkers } from "../../../support/embed/workers/scenario.ts";
import { nodeCluster } from "../../../support/embed/workers/supervisors.ts";
import { RUNTIMES } from "../../../support/install/runtimes.ts";
import { seeded } from "../../../support/random.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../../support/timeouts.ts";

/** Each terminated worker costs a process start, so only a soak injects every fault under every runtime. */
const BRIEF_FAULTS = ["kill the server while a standby is frozen", "reload all workers"];

test.each(variants(RUNTIMES, 2))(
  "under %s, workers that are killed, frozen and reloaded lose no acknowledged write",
  (runtime) => {
    const faults = repetitions(BRIEF_FAULTS, Object.keys(FAULTS));
    return seeded((random) => runWorkers(nodeCluster(runtime), random, faults.keys(), faults));
  },
  TEST_TIMEOUT_MS,
);
