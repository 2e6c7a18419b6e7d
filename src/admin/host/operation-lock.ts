// Runs one operation at a time on a cluster of hosts: an operator's, or the repair of a host. Both sides announce
// themselves first and then look for the other, so they never both proceed.
import { sum } from "../../base/numbers.ts";
import type { Address } from "../../client/address.ts";
import { type Ask, LinkPool } from "../../client/link-pool.ts";
import { randomFraction } from "../../io/random.ts";
import { numberIn } from "../../resp/info-fields.ts";
import { OPERATION_CHANNEL, OPERATIONS_FIELD } from "../../resp/operation-channel.ts";
import { infoAt } from "../formation/candidates.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { isUnreachable, viewOf } from "../node-view.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { readState } from "./shared-state.ts";

const TIMEOUT_MS = 5000;
const MAX_BACKOFF_MS = 1000;

/** Returns the number of operations that are announced on the nodes. Skips nodes that do not answer. */
export async function countOperations(ask: Ask, nodes: readonly Address[]): Promise<number> {
  const infos = await Promise.all(
    nodes.map((node) => infoAt(ask, node, "INFO", "stats").catch(() => undefined)),
  );
  return sum(infos.map((info) => numberIn(info, OPERATIONS_FIELD)));
}

/** Waits until no other operation runs, and then runs `work`. A cluster without hosts has no lock. */
export async function exclusively(
  cluster: LiveCluster,
  ui: OperatorUi,
  work: () => Promise<void>,
): Promise<void> {
  const { target } = cluster.entry;
  for (let printed = ""; ; await cluster.pause(randomFraction() * MAX_BACKOFF_MS)) {
    const [queries, announcement] = [
      new LinkPool(() => target, TIMEOUT_MS),
      new LinkPool(() => target, TIMEOUT_MS),
    ];
    try {
      const rival = await findRival(cluster, queries.ask, announcement.ask).finally(() => queries.close());
      if (rival === undefined) return await work();
      if (rival !== printed) ui.printLine(`waiting for ${(printed = rival)}`);
    } finally {
      announcement.close();
    }
  }
}

/** Announces the operation, if the user may subscribe, and returns a description of any other one. */
async function findRival(cluster: LiveCluster, ask: Ask, announce: Ask): Promise<string | undefined> {
  const { host, port } = cluster.entry.target;
  const entry = { host, port };
  if ((await readState(ask, entry).catch(() => undefined)) === undefined) return undefined;
  const own = await announce(entry, "HELLO", 2, "SETNAME", OPERATION_CHANNEL) // needs no permission
    .then(() => announce(entry, "SUBSCRIBE", OPERATION_CHANNEL))
    .then(
      () => 1,
      () => 0,
    );
  const lines = (await viewOf(await cluster.connectTo(cluster.entry.initialView.myself))).nodes.filter(
    (line) => !isUnreachable(line),
  );
  const nodes = lines.map((line) => ({ host: line.ip || host, port: line.port }));
  const states = await Promise.all(nodes.map((node) => readState(ask, node).catch(() => undefined)));
  const repairing = nodes.find((_, i) => states[i]?.activity === "repair");
  if (repairing !== undefined) return `the host ${repairing.host} to repair the placement`;
  return (await countOperations(ask, nodes)) > own
    ? "another rebalance, drain or add-node to finish"
    : undefined;
}
