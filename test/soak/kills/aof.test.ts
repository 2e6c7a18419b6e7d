// Kills a server with an AOF again and again, for enough rounds to hit rare cases. In the first test, the
// appendfsync policy changes between restarts.
import { test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { canMount } from "../../support/persistence/disks.ts";
import { killUnderLoad } from "../../support/persistence/killed-writers.ts";
import { PowerLossDisk } from "../../support/persistence/power-loss.ts";
import { seeded } from "../../support/random.ts";
import { timedLoops } from "../../support/repetitions.ts";

const scope = fileScope();
const canLosePower = await canMount(PowerLossDisk.mount);
const rounds = timedLoops(canLosePower ? 2 : 1);

test("the AOF survives kills under load", () =>
  seeded((random) =>
    killUnderLoad(scope, { policies: ["always", "everysec", "always", "no"], rounds: rounds(20), random }),
  ));

test.skipIf(!canLosePower)("the AOF survives power losses under load", () =>
  seeded(async (random) => {
    const disk = await PowerLossDisk.mount(scope);
    await killUnderLoad(scope, { policies: ["always"], rounds: rounds(5), random, disk });
  }),
);
