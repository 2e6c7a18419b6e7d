// Records outages and failovers. An incident is one entry: it starts with a node's first symptom or with the
// promotion of its replica, and ends when the node works again.
import { countSlots } from "../../../admin/node-view.ts";
import { count } from "../../../base/numbers.ts";
import type { Health, NodeState, TimelineEntry, TimelineStep } from "../model.ts";
import { servesKeys } from "../snapshot.ts";
import type { EntryLog } from "./entry-log.ts";
import type { Transition } from "./transition.ts";

const FLAGS = {
  cluster: { suspected: "PFAIL", failed: "FAIL" },
  sentinel: { suspected: "SDOWN", failed: "ODOWN" },
} as const;

const hasSymptom = ({ reading, health }: NodeState): boolean =>
  reading.kind === "unreachable" || health !== "ok";

export class Incidents {
  /** The entry of each unfinished incident, by the ID of the affected node. */
  readonly #open = new Map<string, number>();
  /** The latest failover of each replaced master. Its other replicas may switch after the incident ends. */
  readonly #failovers = new Map<string, { readonly promotedId: string; readonly entryId: number }>();

  constructor(private readonly log: EntryLog) {}

  record(change: Transition): void {
    for (const [was, node] of change.pairs) {
      if (node.reading.kind === "unreachable" && was.reading.kind !== "unreachable")
        this.#add(node.id, change.step("unreachable", `${node.name} is unreachable: ${node.reading.reason}`));
      if (node.health !== was.health) this.#recordHealth(change, node.id, node.health);
    }
    for (const [was, node] of change.pairs)
      if (change.replacedBy.has(node.id)) this.#recordPromotion(change, was, node);
    for (const [was, node] of change.pairs) {
      if (this.#open.has(node.id) || hasSymptom(was)) this.#recordRecovery(change, node);
      else if (node.masterId !== was.masterId && !change.replacedBy.has(node.id))
        this.#recordNewRole(change, was, node);
    }
  }

  /** A node fails only after it was suspected, even if both happened between two snapshots. */
  #recordHealth(change: Transition, id: string, health: Health): void {
    const name = change.nameOf(id);
    const { suspected, failed } = FLAGS[change.now.kind === "sentinel" ? "sentinel" : "cluster"];
    if (health !== "ok") this.#add(id, change.step("suspected", `${name} is suspected (${suspected})`));
    if (health === "failed") this.#add(id, change.step("failed", `${name} is marked as failed (${failed})`));
  }

  #recordPromotion(change: Transition, was: NodeState, node: NodeState): void {
    const { name, configEpoch, masterName, votesReceived } = node;
    const oldId = was.masterId!;
    // CLUSTER FAILOVER TAKEOVER and SENTINEL FAILOVER skip the election.
    if (change.now.kind === "cluster") {
      if (votesReceived === undefined || votesReceived !== was.votesReceived)
        this.#add(oldId, change.step("elected", `${name} won the election of epoch ${configEpoch}`));
    } else if (this.#has(oldId, "suspected")) {
      this.#recordHealth(change, oldId, "failed");
      this.#add(oldId, change.step("elected", `The sentinels elected a leader for epoch ${configEpoch}`));
    }
    const served = node.hasAllKeys ? "" : ` of ${masterName ?? count(countSlots(node.slots), "slot")}`;
    const entryId = this.#add(oldId, change.step("promoted", `${name} is promoted to master${served}`));
    this.log.change(entryId, {
      kind: "failover",
      title: `${name} replaced ${change.nameOf(oldId)} as master`,
    });
    this.#failovers.set(oldId, { promotedId: node.id, entryId });
  }

  #recordRecovery(change: Transition, node: NodeState): void {
    const isReplaced = this.#has(node.id, "promoted");
    const awaitsDemotion = isReplaced && node.role === "master" && !servesKeys(node);
    if (hasSymptom(node) || awaitsDemotion) return;
    const isDemoted = isReplaced && node.role === "replica";
    const text = `${node.name} ${isDemoted ? "is now" : "is back as"} ${change.roleOf(node)}`;
    this.#add(node.id, change.step(isDemoted ? "demoted" : "recovered", text));
    this.#open.delete(node.id);
  }

  #recordNewRole(change: Transition, was: NodeState, node: NodeState): void {
    const step = change.step("reassigned", `${node.name} is now ${change.roleOf(node)}`);
    const failover = this.#failovers.get(was.masterId ?? "");
    if (failover !== undefined && failover.promotedId === node.masterId)
      this.log.addStep(failover.entryId, step);
    else this.log.open("membership", step);
  }

  #entryOf(id: string): TimelineEntry | undefined {
    return this.log.get(this.#open.get(id));
  }

  #has(id: string, kind: TimelineStep["kind"]): boolean {
    return this.#entryOf(id)?.steps.some((step) => step.kind === kind) ?? false;
  }

  /** Adds a step to a node's incident, unless it has a step of that kind. Returns the entry's ID. */
  #add(id: string, step: TimelineStep): number {
    const entry = this.#entryOf(id);
    if (entry === undefined) this.#open.set(id, this.log.open("outage", step));
    else if (!this.#has(id, step.kind)) {
      this.log.addStep(entry.id, step);
      if (entry.kind === "outage") this.log.change(entry.id, { title: step.text });
    }
    return this.#open.get(id)!;
  }
}
