// Decides when to request the slot map, and from which node.
import { readSlots, type SlotOwners } from "../../client/slots.ts";
import { after, monotonicMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { DEFAULT_PROFILE } from "./profile.ts";
import { ReplyCollector } from "./reply-collector.ts";
import type { ProxyShard } from "./shard.ts";

/** The slot map is refreshed periodically and after a redirect or failure, but at a limited rate. */
const REFRESH_INTERVAL_MS = 5000;
const MIN_REFRESH_INTERVAL_MS = 100;
/** A node that is silent for this long may be about to fail over, so the map is refreshed more often. */
const REPLY_TIMEOUT_MS = 1000;
const FAST_REFRESH_INTERVAL_MS = 500;
const CLUSTER_SLOTS = encodeRequest(["CLUSTER", "SLOTS"]);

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

  /** @param done receives undefined unless the node replies with a slot map in time */
  query(node: ProxyShard, done: (ranges: readonly SlotOwners[] | undefined) => void): void {
    let hasTimedOut = false;
    const timeout = after(REPLY_TIMEOUT_MS, () => {
      hasTimedOut = true;
      done(undefined);
    });
    const receiver = new ReplyCollector((reply) => {
      timeout.stop();
      if (!hasTimedOut) done(this.#read(reply, node));
    });
    node.link(DEFAULT_PROFILE, 0).send(receiver, CLUSTER_SLOTS);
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
