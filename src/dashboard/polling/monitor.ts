// Watches a deployment, and keeps its recent history and timeline. The monitor polls only while it is in use.
import { pause, processMs, Sequence } from "../../io/clock.ts";
import { wallMs } from "../../io/time/real-time.ts";
import { Timeline } from "./timeline/timeline.ts";
import type { NodeState, Point, Snapshot, TimelineEntry } from "./model.ts";
import { type NodeAccess, Sampler } from "./sampler.ts";
import { isHealthy, pointOf, servesKeys } from "./snapshot.ts";
import type { MonitorTarget } from "./source.ts";

const INTERVAL_MS = 500;
/** The nodes that carry out a failover are polled this often, to separate the failover's steps. */
const FAILOVER_INTERVAL_MS = 100;
const HISTORY_MS = 300_000;
/** Polling continues this long after the last use, so that reloading a page leaves no gap. */
const LINGER_MS = 5000;

export interface Update {
  readonly snapshot: Snapshot;
  readonly point: Point;
  /** The same array as in the previous update, unless the timeline has changed. */
  readonly timeline: readonly TimelineEntry[];
}

export type ConnectableNode = NodeState & NodeAccess;

export class Monitor {
  /** The points of the last five minutes, oldest first. */
  readonly history: Point[] = [];
  readonly #sampler: Sampler;
  readonly #samples = new Sequence();
  readonly #timeline = new Timeline();
  readonly #listeners = new Set<(update: Update) => void>();
  /** The latest update, or the first one while it is pending. Undefined while the monitor is idle. */
  #latest: Promise<Update> | undefined;
  #polling: Promise<void> | undefined;
  #usedAtMs = 0;
  #isStopped = false;

  constructor(deployment: MonitorTarget) {
    this.#sampler = new Sampler(deployment);
  }

  /** Changes when a solo node joins a cluster, so read it after `nodes` or `latest`. */
  get kind(): Snapshot["kind"] {
    return this.#sampler.kind;
  }

  /** Returns the latest update, and starts polling if necessary. */
  latest(): Promise<Update> {
    this.#usedAtMs = processMs();
    if (this.#latest === undefined) {
      this.#latest = this.#update();
      this.#polling = this.#latest.then(({ snapshot }) => this.#poll(snapshot));
    }
    return this.#latest;
  }

  /** Polls all nodes now, for a caller that cannot accept a snapshot from half a second ago. */
  async fresh(): Promise<Snapshot> {
    await this.latest();
    return await this.#sample();
  }

  async nodes(): Promise<ConnectableNode[]> {
    const { snapshot } = await this.latest();
    const connectable = (node: NodeState): ConnectableNode[] => {
      const access = this.#sampler.accessTo(node.id);
      return access === undefined ? [] : [{ ...node, ...access }];
    };
    return snapshot.nodes.flatMap(connectable);
  }

  /** Calls `listener` with each later update. Returns a function that unsubscribes. */
  subscribe(listener: (update: Update) => void): () => void {
    this.#listeners.add(listener);
    void this.latest();
    return () => {
      this.#listeners.delete(listener);
      this.#usedAtMs = processMs();
    };
  }

  /** Resolves when all connections are closed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#polling;
  }

  get #isInUse(): boolean {
    return !this.#isStopped && (this.#listeners.size > 0 || processMs() - this.#usedAtMs < LINGER_MS);
  }

  async #poll(first: Snapshot): Promise<void> {
    let snapshot = first;
    let dueAtMs = processMs() + INTERVAL_MS;
    while (this.#isInUse) {
      await pause(Math.min(FAILOVER_INTERVAL_MS, dueAtMs - processMs()));
      const actors = failoverActors(snapshot);
      if (dueAtMs - processMs() < FAILOVER_INTERVAL_MS / 2) {
        dueAtMs = processMs() + INTERVAL_MS;
        const update = await this.#update();
        this.#latest = Promise.resolve(update);
        snapshot = update.snapshot;
      } else if (actors.size > 0) {
        snapshot = await this.#sample(actors);
      }
    }
    this.#latest = undefined;
    this.#sampler.disconnect();
    this.#timeline.suspend();
  }

  #sample(ids?: ReadonlySet<string>): Promise<Snapshot> {
    return this.#samples.run(async () => {
      const snapshot = await this.#sampler.sample(ids);
      this.#timeline.observe(snapshot, wallMs());
      return snapshot;
    });
  }

  async #update(): Promise<Update> {
    const snapshot = await this.#sample();
    const point = pointOf(snapshot, wallMs());
    this.history.push(point);
    while (point.atMs - this.history[0]!.atMs > HISTORY_MS) this.history.shift();
    const update = { snapshot, point, timeline: this.#timeline.entries };
    for (const listener of this.#listeners) listener(update);
    return update;
  }
}

/** Returns the IDs of the replicas or sentinels that may soon replace an unhealthy master. */
function failoverActors({ kind, nodes }: Snapshot): ReadonlySet<string> {
  const masters = nodes.filter((node) => servesKeys(node) && !isHealthy(node));
  const isActor = ({ role, masterId }: NodeState): boolean =>
    masters.some(({ id }) => (kind === "sentinel" ? role === "sentinel" : masterId === id));
  return new Set(nodes.filter((node) => isHealthy(node) && isActor(node)).map(({ id }) => id));
}
