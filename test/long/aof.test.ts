// The long version of test/e2e/aof.test.ts, with enough rounds to hit rare cases. In the kill test, the
// appendfsync policy changes between restarts.
import { test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { canMount } from "../support/disks.ts";
import { killUnderLoad } from "../support/killed-writers.ts";
import { PowerLossDisk } from "../support/power-loss.ts";
import { seeded } from "../support/random.ts";

const scope = fileScope();

test(
  "the AOF survives 200 kills under load",
  () =>
    seeded((random) =>
      killUnderLoad(scope, { policies: ["always", "everysec", "always", "no"], rounds: 200, random }),
    ),
  1_800_000,
);

test.skipIf(!(await canMount(PowerLossDisk.mount)))(
  "the AOF survives 30 power losses under load",
  () =>
    seeded(async (random) => {
      const disk = await PowerLossDisk.mount(scope);
      await killUnderLoad(scope, { policies: ["always"], rounds: 30, random, disk });
    }),
  600_000,
);
