// Two hundred failovers under load, masters killed and masters cut off: with cluster-write-acks no acknowledged write is missing
// and none comes back. The same without it shows what is lost otherwise. SLOTMESH_FAILOVERS says how many.
import { expect, test } from "bun:test";
import { AckedFailovers, type Blow } from "../support/acked-failovers.ts";
import { canBreakNetwork } from "../support/breakable-network.ts";
import { Scope } from "../support/cleanup.ts";
import type { Report } from "../support/cluster-load.ts";
import { seeded } from "../support/random.ts";

const FAILOVERS = Number(process.env["SLOTMESH_FAILOVERS"] ?? 200);
const HOURS_MS = 4 * 3_600_000;
const BLOWS: readonly Blow[] = canBreakNetwork ? ["killed", "cut off"] : ["killed"];

/** @param check of what the clients saw */
function failOver(
  copies: number,
  blow: Blow,
  count: number,
  check?: (report: Report) => void,
): Promise<void> {
  return seeded(async (random) => {
    const scope = new Scope();
    try {
      const failovers = await AckedFailovers.begin(scope, random, copies);
      for (let round = 0; round < count; round++) await failovers.strike(blow);
      const report = await failovers.end();
      const { lost, stale, wrong, findings } = report;
      console.log(
        `cluster-write-acks ${copies}, ${count} masters ${blow}: acknowledged writes missing ${lost + stale} times, ` +
          `wrong ${wrong} times${findings.length === 0 ? "" : `, such as ${findings[0]}`}`,
      );
      check?.(report);
    } finally {
      await scope.close();
    }
  });
}

test.each(BLOWS)(
  "of masters that are %s",
  async (blow) => {
    const count = Math.ceil(FAILOVERS / BLOWS.length);
    await failOver(0, blow, count); // what is lost without it
    await failOver(1, blow, count, (report) =>
      expect(report).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0, findings: [] }),
    );
  },
  HOURS_MS,
);
