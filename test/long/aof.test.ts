// The long version of test/e2e/persistence/aof.test.ts, with enough rounds to hit rare cases. In the kill test, the
// appendfsync policy changes between restarts. SLOTMESH_KILLS overrides the number of rounds.
import { test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { canMount } from "../support/persistence/disks.ts";
import { killUnderLoad } from "../support/persistence/killed-writers.ts";
import { PowerLossDisk } from "../support/persistence/power-loss.ts";
import { seeded } from "../support/random.ts";

const scope = fileScope();
const KILLS = Number(process.env["SLOTMESH_KILLS"] ?? 200);
const POWER_LOSSES = Number(process.env["SLOTMESH_KILLS"] ?? 30);

test(
  `the AOF survives ${KILLS} kills under load`,
  () =>
    seeded((random) =>
      killUnderLoad(scope, { policies: ["always", "everysec", "always", "no"], rounds: KILLS, random }),
    ),
  1_800_000,
);

test.skipIf(!(await canMount(PowerLossDisk.mount)))(
  `the AOF survives ${POWER_LOSSES} power losses under load`,
  () =>
    seeded(async (random) => {
      const disk = await PowerLossDisk.mount(scope);
      await killUnderLoad(scope, { policies: ["always"], rounds: POWER_LOSSES, random, disk });
    }),
  600_000,
);
