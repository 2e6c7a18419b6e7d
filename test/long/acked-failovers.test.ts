// Two hundred failovers under load, masters killed and masters cut off: with cluster-write-acks no acknowledged write is missing
// and none comes back. The same without it shows what is lost otherwise. SLOTMESH_FAILOVERS says how many.
// Each master has two replicas, so one of them may lack what was acknowledged.
import { expect, test } from "bun:test";
import { type Fault, failMasters } from "../support/acked-failovers.ts";
import { canBreakNetwork } from "../support/breakable-network.ts";
import type { Report } from "../support/cluster-load.ts";
import { seeded } from "../support/random.ts";

const FAILOVERS = Number(process.env["SLOTMESH_FAILOVERS"] ?? 200);
const HOURS_MS = 4 * 3_600_000;
/** Of each kind that can be tried. */
const ROUNDS = canBreakNetwork ? Math.ceil(FAILOVERS / 2) : FAILOVERS;

/** @param check of what the clients saw */
function failOver(requiredAcks: number, blow: Fault, check?: (report: Report) => void): Promise<void> {
  return seeded(async (random) => {
    const report = await failMasters(random, { requiredAcks, replicas: 2 }, blow, ROUNDS);
    const { lost, stale, wrong, findings } = report;
    console.log(
      `cluster-write-acks ${requiredAcks}, ${ROUNDS} masters ${blow}: acknowledged writes missing ${lost + stale} times, ` +
        `wrong ${wrong} times${findings.length === 0 ? "" : `, such as ${findings[0]}`}`,
    );
    check?.(report);
  });
}

function expectNothingLost(report: Report): void {
  expect(report).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0, findings: [] });
}

test(
  "of masters that are killed",
  async () => {
    // On one machine this seldom loses a write: the system still delivers what a killed master has sent.
    await failOver(0, "killed");
    await failOver(1, "killed", expectNothingLost);
  },
  HOURS_MS,
);

test.skipIf(!canBreakNetwork)(
  "of masters that are cut off",
  async () => {
    // The clients would notice a loss.
    await failOver(0, "cut off", ({ lost, stale }) => expect(lost + stale).toBeGreaterThan(0));
    await failOver(1, "cut off", expectNothingLost);
  },
  HOURS_MS,
);
