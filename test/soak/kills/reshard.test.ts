// Kills the source or the target at random moments of a resharding. The test also runs against redis-server, to
// confirm that its expectations hold for Redis too.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { type Killed, Reshards, type Victim } from "../../support/migration/kill-reshard.ts";
import { seeded } from "../../support/random.ts";
import { timedLoops } from "../../support/repetitions.ts";
import { startSlotmesh, startRedis7 } from "../../support/servers.ts";

/** An early kill can precede every ASK redirection, so a short run continues until a client receives one. */
const MAX_KILLS_WITHOUT_ASK = 20;
const rounds = timedLoops(4);

describe.each([
  ["ours", startSlotmesh],
  ["redis-server", startRedis7],
] as const)("%s", (name, start) => {
  const scope = fileScope();

  test.each(["source", "target"] as const satisfies readonly Victim[])(
    "resharding recovers when the %s is killed",
    (victim) =>
      seeded(async (random) => {
        const reshards = await Reshards.begin(scope, start, random);
        const kills: Killed[] = [];
        for (const _ of rounds(2)) kills.push(await reshards.kill(victim));
        while (reshards.asked === 0 && kills.length < MAX_KILLS_WITHOUT_ASK)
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
  );
});
