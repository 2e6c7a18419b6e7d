// Implements `restore()`. All checks come first. Then the settings, users, function libraries, search indexes and
// keys of all nodes change in one synchronous step, so no client can see a mixture of two states.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { countSlots } from "../../admin/node-view.ts";
import { bitmapOf, hasSlot, slotsIn } from "../../base/slot-bitmap.ts";
import { processMs } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { PINNED_DIRECTIVE } from "../../local-cluster/pinned-marker.ts";
import { inDomain, restoreUsers } from "../nodes/node-reset.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { createCatchUpCheck, untilMet, READY_TIMEOUT_MS } from "../nodes/readiness.ts";
import { IndexReplacement } from "./indexes.ts";
import { persistData, replaceData } from "./replace-data.ts";
import { applySettings, type Setup, transferSetup } from "./setup.ts";
import { byKeyspace, type SavedKeyspace, type SavedState } from "./snapshot.ts";
import type { EmbeddedShard, Topology } from "./topology.ts";

/** How long a restore waits for replicas that do not belong to the handle. Such a replica may be paused. */
const FOREIGN_REPLICAS_WAIT = { intervalMs: 5, timeoutMs: 10_000, clock: processMs };

/** One call of `restore`. */
export class Restore {
  /**
   * @param initialSetup the setup with which the topology's nodes started
   * @param requireStarted throws an Error once the handle has been stopped
   */
  constructor(
    private readonly topology: Topology,
    private readonly shards: readonly EmbeddedShard[],
    private readonly saved: SavedState,
    private readonly initialSetup: Setup,
    private readonly requireStarted: () => void,
  ) {}

  async run(): Promise<void> {
    const obstacle =
      this.#findMismatch() ?? this.shards.map((shard) => this.#findObstacle(shard)).find(Boolean);
    if (obstacle !== undefined) throw new Error(`cannot restore the snapshot: ${obstacle}`);
    const finishSetup = this.#restoreSetup();
    const replacement = new IndexReplacement(this.topology.nodes);
    // A failure of one master does not stop the others, so that no node or file keeps the keys from before.
    const failures = this.shards.flatMap((shard) => {
      const { dataset, indexes } = this.#keyspaceOf(shard);
      const node = shard.master.running;
      const entries = replacement.entriesFor(node, indexes);
      return replaceData(node, dataset, shard.slots, this.#librariesOf(shard), entries) ?? [];
    });
    await this.#untilReplicated();
    this.requireStarted();
    finishSetup();
    for (const node of this.shards.flatMap(nodesOf)) if (node.isRunning) persistData(node);
    if (failures.length > 0) throw new Error(failures.join("; "));
  }

  /** Returns the reason why the snapshot does not fit the topology, if any. */
  #findMismatch(): string | undefined {
    const { kind, keyspaces } = this.saved;
    const groups = byKeyspace(this.shards);
    if (kind !== this.topology.name) return `it was taken of a ${kind}, and this is a ${this.topology.name}`;
    if (keyspaces.length !== groups.length)
      return `the number of its masters is ${keyspaces.length}, and this ${kind} has ${groups.length}`;
    for (const [i, group] of groups.entries()) {
      const ranges = group.flatMap(({ slots }) => slots);
      if (countSlots(ranges) === SLOT_COUNT) continue;
      const served = bitmapOf(slotsIn(ranges));
      for (let slot = 0; slot < SLOT_COUNT; slot++)
        if (!hasSlot(served, slot) && keyspaces[i]!.dataset.hasKeysIn(slot))
          return `it has keys in slot ${slot}, which this ${kind} does not serve`;
    }
    return undefined;
  }

  /** Returns the reason why the shard cannot take its part of the snapshot, if any. */
  #findObstacle(shard: EmbeddedShard): string | undefined {
    const { master, replicas } = shard;
    const { base, execution } = master.running.layers;
    const paused = nodesOf(shard).find(({ domain }) => domain.isPaused);
    if (paused !== undefined) return `the node on port ${paused.port} is paused: resume it first`;
    if (base.role.isReplica)
      return `the node on port ${master.port} is a replica: restore its master instead`;
    const cutOff = replicas.find((replica) => this.topology.isPartitioned?.(master, replica));
    if (cutOff !== undefined) return `port ${cutOff.port} cannot reach its master: heal the partition first`;
    const { dataset, indexes } = this.#keyspaceOf(shard);
    const highestDatabase = Math.max(dataset.highestDatabase, ...indexes.keys());
    const hasAll = base.databaseScope.hasAll || isPinning(this.#setupOf(master, shard));
    if (highestDatabase >= (hasAll ? base.databaseScope.count : 1))
      return `it has ${highestDatabase > dataset.highestDatabase ? "search indexes" : "keys"} in database ${highestDatabase}, which the node on port ${master.port} does not have${hasAll ? "" : ` without ${PINNED_DIRECTIVE}`}`;
    try {
      for (const code of this.#librariesOf(shard)) execution.functions.check(code);
    } catch (error) {
      return `a function library does not load on port ${master.port}: ${reasonOf(error)}`;
    }
    return undefined;
  }

  /**
   * Precedes the keys, because settings decide their encodings. Users follow settings, because of `requirepass`.
   * @returns the step that follows the keys: a node turns its pinned databases off only once they are empty
   */
  #restoreSetup(): () => void {
    const targets = this.shards.flatMap((shard) =>
      nodesOf(shard).map((node) => ({ node: node.running, setup: this.#setupOf(node, shard) })),
    );
    const unpinning = targets.filter(({ node, setup }) => node.keys.pinned.isOn && !isPinning(setup));
    applySettings(
      targets.map((each) => (unpinning.includes(each) ? { ...each, setup: withPinning(each.setup) } : each)),
    );
    for (const { node, setup } of targets) {
      restoreUsers(node, setup.users);
      // A paused master must not log writes, and a paused replica does not apply them.
      inDomain(node, () => node.layers.writes.pauses.end("operator"));
    }
    return () => applySettings(unpinning);
  }

  async #untilReplicated(): Promise<void> {
    const checkOwn = createCatchUpCheck(this.shards);
    const foreign = this.shards.map((shard) => untilForeignReplicasAcknowledge(shard, this.requireStarted));
    const failure = "the snapshot was restored on the masters, but not on all replicas";
    await Promise.all([
      untilMet(() => (this.requireStarted(), checkOwn()), READY_TIMEOUT_MS, failure),
      ...foreign,
    ]);
  }

  #keyspaceOf({ keyspace }: EmbeddedShard): SavedKeyspace {
    return this.saved.keyspaces[keyspace]!;
  }

  #librariesOf(shard: EmbeddedShard): readonly Uint8Array[] {
    return (this.saved.nodes.get(shard.master) ?? this.#keyspaceOf(shard).model).libraries;
  }

  #setupOf(node: EmbeddedNode, shard: EmbeddedShard): Setup {
    const { initialSetup, nodes } = this.saved;
    return (
      nodes.get(node)?.setup ??
      transferSetup(initialSetup, this.#keyspaceOf(shard).model.setup, this.initialSetup)
    );
  }
}

const isPinning = ({ settings }: Setup): boolean => settings.get(PINNED_DIRECTIVE) === "yes";

const withPinning = (setup: Setup): Setup => ({
  ...setup,
  settings: new Map(setup.settings).set(PINNED_DIRECTIVE, "yes"),
});

const nodesOf = ({ master, replicas }: EmbeddedShard): readonly EmbeddedNode[] => [master, ...replicas];

/** Waits for the replicas that other handles or processes have attached to the master. Never rejects. */
async function untilForeignReplicasAcknowledge(
  shard: EmbeddedShard,
  requireStarted: () => void,
): Promise<void> {
  const node = shard.master.running;
  const { master, offset } = node.replication;
  if (master.replicas.length <= shard.replicas.length) return;
  inDomain(node, () => master.requestAcks());
  const isDone = (): boolean => !shard.master.isRunning || master.countLagging(offset) === 0;
  const signal = { throwIfAborted: requireStarted };
  await pollUntil(isDone, { ...FOREIGN_REPLICAS_WAIT, signal }).catch(() => {});
}
