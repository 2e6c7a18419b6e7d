// The long version of test/e2e/resharding/kill-reshard.test.ts: kills the source and the target of a resharding 20 times
// each (SLOTMESH_KILLS overrides the count). The test also runs against redis-server, to confirm that the
// test's expectations hold for Redis too.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { type Killed, Reshards, type Victim } from "../support/migration/kill-reshard.ts";
import { seeded } from "../support/random.ts";
import { startSlotmesh, startRedis } from "../support/servers.ts";

const KILLS = Number(process.env["SLOTMESH_KILLS"] ?? 20);
/** An early kill can precede every ASK redirection, so a short run continues until a client receives one. */
const MAX_KILLS = Math.max(KILLS, 20);
const HOUR_MS = 3_600_000;

describe.each([
  ["ours", startSlotmesh],
  ["redis-server", startRedis],
] as const)("%s", (name, start) => {
  const scope = fileScope();

  test.each(["source", "target"] as const satisfies readonly Victim[])(
    "resharding recovers when the %s is killed",
    (victim) =>
      seeded(async (random) => {
        const reshards = await Reshards.begin(scope, start, random);
        const kills: Killed[] = [];
        while (kills.length < (reshards.asked > 0 ? KILLS : MAX_KILLS))
          kills.push(await reshards.kill(victim));
        await reshards.end();
        expect(reshards.asked).toBeGreaterThan(0);
        const sum = (read: (killed: Killed) => number): number =>
          kills.reduce((total, killed) => total + read(killed), 0);
        console.log(
          `${name}, ${victim} killed ${kills.length} times (seed ${random.seed}): ${sum(({ fixes }) => fixes)} fixes, ` +
            `${sum(({ unreplicated }) => unreplicated)} acknowledged writes that no surviving node had, ` +
            `longest failover ${Math.max(...kills.map(({ failoverMs }) => Math.round(failoverMs)))} ms`,
        );
      }),
    HOUR_MS,
  );
});
