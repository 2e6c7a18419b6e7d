// Kills the source and the target node with SIGKILL at random moments of a reshard. The version in test/long
// tries more moments, and also runs the scenario against redis-server. Only the long run has this test. In
// the default run, test/sim covers the scenario.
import { fileScope } from "../../support/cleanup.ts";
import { Reshards } from "../../support/migration/kill-reshard.ts";
import { seeded } from "../../support/random.ts";
import { longTest } from "../../support/repetitions.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const LIMIT_MS = 300_000;

longTest(
  "a replica replaces a master that is killed during a reshard, and no replicated key is lost",
  () =>
    seeded(async (random) => {
      const reshards = await Reshards.begin(scope, startSlotmesh, random);
      for (const victim of ["source", "target"] as const) await reshards.kill(victim);
      await reshards.end();
    }),
  LIMIT_MS,
);
