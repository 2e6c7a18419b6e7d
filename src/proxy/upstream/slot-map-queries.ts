// Decides when to request the slot map, and from which node.
import { addressText } from "../../client/address.ts";
import { readSlots, type SlotOwners } from "../../client/slots.ts";
import { after, monotonicMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { CLUSTER_SLOTS } from "./cluster-identity.ts";
import { DEFAULT_PROFILE } from "./profile.ts";
import { ReplyCollector } from "./reply-collector.ts";
import type { ProxyShard } from "./shard.ts";

/** The slot map is refreshed periodically and after a redirect or failure, but at a limited rate. */
const REFRESH_INTERVAL_MS = 5000;
const MIN_REFRESH_INTERVAL_MS = 100;
/** A node that is silent for this long may be about to fail over, so the map is refreshed more often. */
const REPLY_TIMEOUT_MS = 1000;
const FAST_REFRESH_INTERVAL_MS = 500;

interface QueriedCluster {
  nodes(): readonly ProxyShard[];
  beforeQuery(node: ProxyShard): void;
  onSlots(ranges: readonly SlotOwners[], sender: ProxyShard): void;
}

interface Schedule {
  startedAtMs: number;
  isPending: boolean;
}

export class SlotMapQueries {
  readonly #rotation: Schedule = { startedAtMs: -Infinity, isPending: false };
  /** Each node has its own schedule, so that a stalled node delays no query to another node. */
  readonly #byNode = new WeakMap<ProxyShard, Schedule>();
  #next = 0;
  #hasStopped = false;

  constructor(
    private readonly cluster: QueriedCluster,
    private readonly log: Log,
  ) {}

  tick(isUrgent: boolean): void {
    const isFast = isUrgent || this.cluster.nodes().some((node) => node.isUnresponsive(REPLY_TIMEOUT_MS));
    const intervalMs = isFast ? FAST_REFRESH_INTERVAL_MS : REFRESH_INTERVAL_MS;
    if (monotonicMs() - this.#rotation.startedAtMs >= intervalMs) this.refresh();
  }

  refresh(from?: ProxyShard): void {
    const schedule = from === undefined ? this.#rotation : this.#scheduleOf(from);
    if (schedule.isPending) return;
    schedule.isPending = true;
    after(Math.max(0, schedule.startedAtMs + MIN_REFRESH_INTERVAL_MS - monotonicMs()), () => {
      if (this.#hasStopped) return;
      schedule.startedAtMs = monotonicMs();
      const node = this.cluster.nodes().find((known) => known === from) ?? this.#nextNode();
      this.cluster.beforeQuery(node);
      this.query(node, (ranges) => {
        schedule.isPending = false;
        if (ranges === undefined) this.refresh();
        else this.cluster.onSlots(ranges, node);
      });
    });
  }

  /** @param done receives undefined unless the node is a member and replies with a slot map in time */
  query(node: ProxyShard, done: (ranges: readonly SlotOwners[] | undefined) => void): void {
    let hasTimedOut = false;
    const timeout = after(REPLY_TIMEOUT_MS, () => {
      hasTimedOut = true;
      done(undefined);
    });
    const receiver = new ReplyCollector((reply) => {
      timeout.stop();
      node.identity?.observe(node, reply);
      if (!hasTimedOut) done(node.identity?.isForeign(node) === true ? undefined : this.#read(reply, node));
    });
    node.link(DEFAULT_PROFILE, 0).send(receiver, CLUSTER_SLOTS);
  }

  /** Calls `confirmed` unless most of the masters still name `owner` as the master of the slot. */
  confirmLoss(slot: number, owner: ProxyShard, masters: readonly ProxyShard[], confirmed: () => void): void {
    let missingCount = Math.ceil(masters.length / 2);
    for (const master of masters)
      this.query(master, (ranges) => {
        const named = ranges?.find(({ first, last }) => first <= slot && slot <= last)?.nodes[0];
        if (named !== undefined && addressText(named) === owner.name) return;
        if (--missingCount === 0 && !this.#hasStopped) confirmed();
      });
  }

  stop(): void {
    this.#hasStopped = true;
  }

  #read(reply: Uint8Array, { name, address }: ProxyShard): readonly SlotOwners[] | undefined {
    try {
      return readSlots(readReply(reply), address?.host ?? "");
    } catch (error) {
      this.log.write("verbose", `CLUSTER SLOTS failed on node ${name}: ${String(error)}`);
      return undefined;
    }
  }

  #scheduleOf(node: ProxyShard): Schedule {
    if (!this.#byNode.has(node)) this.#byNode.set(node, { startedAtMs: -Infinity, isPending: false });
    return this.#byNode.get(node)!;
  }

  /** Rotates through the nodes, and prefers responsive ones. */
  #nextNode(): ProxyShard {
    const all = this.cluster.nodes();
    const responsive = all.filter((node) => !node.isUnresponsive(REPLY_TIMEOUT_MS));
    const nodes = responsive.length === 0 ? all : responsive;
    return nodes[this.#next++ % nodes.length]!;
  }
}
