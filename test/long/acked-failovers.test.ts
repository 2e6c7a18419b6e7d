// Runs 200 failovers under load, by killing masters and by partitioning them from the network.
// SLOTMESH_FAILOVERS overrides the count. With cluster-write-acks, no acknowledged write may be lost and no
// older value may reappear. The same run without that directive shows how much is lost otherwise. Each master
// has two replicas but waits for only one acknowledgement, so one replica may lack an acknowledged write.
import { expect, test } from "bun:test";
import { type Fault, failMasters } from "../support/clusters/acked-failovers.ts";
import { canBreakNetwork } from "../support/clusters/breakable-network.ts";
import type { Report } from "../support/clusters/cluster-load.ts";
import { seeded } from "../support/random.ts";

const FAILOVERS = Number(process.env["SLOTMESH_FAILOVERS"] ?? 200);
const HOURS_MS = 4 * 3_600_000;
/** Number of failovers for each kind of fault that this machine can inject. */
const ROUNDS = canBreakNetwork ? Math.ceil(FAILOVERS / 2) : FAILOVERS;

/**
 * Runs ROUNDS failovers and logs the losses.
 * @param check makes assertions about what the clients observed
 */
function failOver(requiredAcks: number, fault: Fault, check?: (report: Report) => void): Promise<void> {
  return seeded(async (random) => {
    const report = await failMasters(random, { requiredAcks, replicas: 2 }, fault, ROUNDS);
    const { lost, stale, wrong, findings } = report;
    console.log(
      `cluster-write-acks ${requiredAcks}, ${ROUNDS} masters ${fault}: acknowledged writes missing ${lost + stale} times, ` +
        `wrong ${wrong} times${findings.length === 0 ? "" : `, such as ${findings[0]}`}`,
    );
    check?.(report);
  });
}

function expectNothingLost(report: Report): void {
  expect(report).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0, findings: [] });
}

test(
  "no acknowledged write is lost when masters are killed",
  async () => {
    // Even without acknowledgements, this run rarely loses a write on a single machine. The kernel still
    // delivers the data that a killed master has sent.
    await failOver(0, "killed");
    await failOver(1, "killed", expectNothingLost);
  },
  HOURS_MS,
);

test.skipIf(!canBreakNetwork)(
  "no acknowledged write is lost when masters are partitioned",
  async () => {
    // The run without acknowledgements proves that the clients can detect a loss.
    await failOver(0, "cut off", ({ lost, stale }) => expect(lost + stale).toBeGreaterThan(0));
    await failOver(1, "cut off", expectNothingLost);
  },
  HOURS_MS,
);
