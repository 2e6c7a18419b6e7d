// Runs a placement repair on behalf of a host. A joining host also turns its spare nodes into new shards, and
// gives those their share of the slots.
import type { Address } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Ask } from "../../client/link-pool.ts";
import type { Target } from "../../client/resp-client.ts";
import { pause } from "../../io/clock.ts";
import { randomFraction } from "../../io/random.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { LiveCluster } from "../live-cluster.ts";
import { isUnreachable, type NodeView } from "../node-view.ts";
import { repairPlacement } from "../placement/repair.ts";
import { giveShareOfSlots } from "../placement/new-masters.ts";
import type { HostLog, RecordStore } from "./host.ts";
import { countOperations } from "./operation-lock.ts";
import { type Activity, readState, type SharedState } from "./shared-state.ts";

/** The longest random delay after two hosts have tried to start a repair at the same time. */
const MAX_BACKOFF_MS = 400;

interface RepairParts {
  readonly ask: Ask;
  readonly targetOf: (address: Address) => Target;
  readonly record: RecordStore;
  readonly state: SharedState;
  readonly log: HostLog;
}

export class HostRepair {
  #cluster: LiveCluster | undefined;

  constructor(private readonly parts: RepairParts) {}

  /**
   * Returns false, without a change, if another host is repairing or stopping, or an operator's operation runs. A
   * host first announces its repair and then reads the others' states, so two never both proceed. Rejects with an
   * OperatorError.
   * @param entry a node of this host, with its view
   */
  async run(entry: { address: Address; view: NodeView }, addShards: boolean): Promise<boolean> {
    const { state, targetOf } = this.parts;
    const nodes = entry.view.nodes
      .filter((line) => !isUnreachable(line))
      .map(({ ip, port }) => ({ host: ip || entry.address.host, port }));
    const others = nodes.filter(({ host, port }) => !this.#isOwn(entry.address, { ip: host, port }));
    const isBusy = async (): Promise<boolean> =>
      (await this.#isAny(others, "repair", "stop")) || (await countOperations(this.parts.ask, nodes)) > 0;
    if (await isBusy()) return false;
    await state.change({ activity: "repair" });
    try {
      if (!(await isBusy())) {
        this.#cluster = await LiveCluster.connect(targetOf(entry.address));
        await this.#repair(this.#cluster, others, addShards);
        return true;
      }
    } finally {
      this.abort();
      await state.change({ activity: "idle" });
    }
    await pause(randomFraction() * MAX_BACKOFF_MS);
    return false;
  }

  /** Makes a running repair reject soon. Steps that the nodes have begun finish by themselves. */
  abort(): void {
    this.#cluster?.close();
    this.#cluster = undefined;
  }

  async #repair(cluster: LiveCluster, others: readonly Address[], addShards: boolean): Promise<void> {
    const { record, state, log } = this.parts;
    const beforeStep = async (): Promise<void> => {
      if (state.current.activity === "stop" || (await this.#isAny(others, "stop")))
        throw new OperatorError("a host is stopping");
    };
    const ui = logUi(log);
    const { replicas } = state.current;
    const emptyMasters = await repairPlacement(cluster, { replicas, addShards, beforeStep }, ui);
    if (!addShards) return;
    const newMasterIds = [...new Set([...(record.current.newMasterIds ?? []), ...emptyMasters])];
    if (newMasterIds.length === 0) return;
    record.update({ newMasterIds });
    await giveShareOfSlots(cluster, newMasterIds, ui, beforeStep);
    await repairPlacement(cluster, { replicas, beforeStep }, ui); // only a master with slots can fail over
  }

  #isOwn({ host }: Address, { ip, port }: { ip: string; port: number }): boolean {
    const { firstPort, nodes } = this.parts.state.current;
    return ip === host && port >= firstPort && port < firstPort + nodes;
  }

  async #isAny(nodes: readonly Address[], ...activities: readonly Activity[]): Promise<boolean> {
    const states = await Promise.all(
      nodes.map((node) => readState(this.parts.ask, node).catch(() => undefined)),
    );
    return states.some((state) => state !== undefined && activities.includes(state.activity));
  }
}

/** Confirms every plan, and writes it to the log. */
function logUi(log: HostLog): OperatorUi {
  const printLine = (text: string): void => text.split("\n").forEach((line) => log.notice(line));
  return {
    interruptMessage: undefined,
    cleanUp: async () => {},
    confirm: async (plan) => (printLine(plan), true),
    printLine,
    showProgress: () => {},
  };
}
