// The workers scenario with node:cluster and then with PM2, each for half of the soak's time.
import { test } from "bun:test";
import { FAULT_COUNT } from "../../support/embed/workers/faults.ts";
import { runWorkers } from "../../support/embed/workers/scenario.ts";
import { nodeCluster, pm2 } from "../../support/embed/workers/supervisors.ts";
import { seeded } from "../../support/random.ts";
import { timedLoops } from "../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../support/timeouts.ts";

const rounds = timedLoops(2);

test.each([
  ["node:cluster", nodeCluster("node")],
  ["PM2", pm2],
])(
  "workers of %s that are killed, frozen and reloaded lose no acknowledged write",
  (_, start) => seeded((random) => runWorkers(start, random, rounds(FAULT_COUNT))),
  TEST_TIMEOUT_MS,
);
