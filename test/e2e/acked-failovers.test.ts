// No write that was acknowledged is lost with cluster-write-acks: a few failovers of each kind; test/long has two hundred.
import { expect, test } from "bun:test";
import { AckedFailovers, type Blow } from "../support/acked-failovers.ts";
import { canBreakNetwork } from "../support/breakable-network.ts";
import { Scope } from "../support/cleanup.ts";
import { seeded } from "../support/random.ts";

const LIMIT_MS = 300_000;

function failOver(blow: Blow): Promise<void> {
  return seeded(async (random) => {
    const scope = new Scope();
    try {
      const failovers = await AckedFailovers.begin(scope, random, 1);
      for (let round = 0; round < 2; round++) await failovers.strike(blow);
      expect(await failovers.end()).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0, findings: [] });
    } finally {
      await scope.close();
    }
  });
}

test("masters that are killed take no acknowledged write with them", () => failOver("killed"), LIMIT_MS);

test.skipIf(!canBreakNetwork)("nor do masters that are cut off", () => failOver("cut off"), LIMIT_MS);
