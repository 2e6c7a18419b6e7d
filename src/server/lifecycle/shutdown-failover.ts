// A master that ends on purpose gives its slots to its best replica first (`auto-failover-on-shutdown`): clients wait for some
// milliseconds, where they would for the node timeout. It asks the replica for what an operator would, so that any will do, a
// redis-server too. If that one does not take over, the next best is asked.
import type { ClusterState } from "../../cluster/state.ts";
import { isBarredFromFailover, isMaster, isSuspectedOrFailed, type ClusterNode } from "../../cluster/node.ts";
import { after, type Timer } from "../../io/clock.ts";
import { PeerLink } from "../migration/peer-link.ts";
import type { ReplicaLink } from "../replication/replica-link.ts";
import type { Node } from "../node.ts";

/** A replica gives up after so long. */
const ATTEMPT_TIMEOUT_MS = 5000;

/**
 * The replicas that may take over from this master; none if it has no slots. Those with a bus link come first, then those that receive the
 * stream, then those with most data. The offset of a disconnected replica may belong to another history.
 */
function failoverCandidates(state: Readonly<ClusterState>, links: readonly ReplicaLink[]): ClusterNode[] {
  const { myself } = state;
  const isOnline = ({ id, ip, port }: ClusterNode): boolean =>
    links.some(
      (link) => link.phase === "online" && (link.member?.id === id || (link.ip === ip && link.port === port)),
    );
  if (!isMaster(myself) || myself.slotCount === 0) return [];
  return state
    .replicasOf(myself)
    .filter((node) => node.replicationOffset > 0 && !isSuspectedOrFailed(node) && !isBarredFromFailover(node))
    .toSorted(
      (a, b) =>
        Number(b.linkUp) - Number(a.linkUp) ||
        Number(isOnline(b)) - Number(isOnline(a)) ||
        b.replicationOffset - a.replicationOffset,
    );
}

export class ShutdownFailover {
  /** The replica that is being asked; undefined = none is left. */
  #attempt: { readonly link: PeerLink; readonly timer: Timer } | undefined;
  readonly #asked = new Set<ClusterNode>();

  /** @returns undefined = nobody is to take over, or nobody can */
  static begin(node: Node): ShutdownFailover | undefined {
    const { cluster, config } = node;
    if (cluster === undefined || !config.flag("auto-failover-on-shutdown")) return undefined;
    const failover = new ShutdownFailover(node, cluster.state);
    return failover.isOver ? undefined : failover;
  }

  private constructor(
    private readonly node: Node,
    private readonly state: Readonly<ClusterState>,
  ) {
    this.#askNext();
  }

  /** A replica has taken over, or none will. */
  get isOver(): boolean {
    return this.#attempt === undefined || !isMaster(this.state.myself);
  }

  end(): void {
    this.#attempt?.link.close();
    this.#attempt?.timer.stop();
    this.#attempt = undefined;
  }

  #askNext(): void {
    const { config, log, replication } = this.node;
    // Chosen anew each time: one that has moved to another master meanwhile would replace that one.
    const candidate = failoverCandidates(this.state, replication.master.replicas).find(
      (replica) => !this.#asked.has(replica),
    );
    if (candidate === undefined) return;
    this.#asked.add(candidate);
    log.write("notice", `Failover on shutdown: asking replica ${candidate.id} to take over.`);
    const fail = (reason: string): void => {
      log.write("warning", `Failover on shutdown: replica ${candidate.id} did not take over: ${reason}`);
      this.end();
      this.#askNext();
    };
    const link: PeerLink = new PeerLink(config, candidate, ATTEMPT_TIMEOUT_MS, {
      connected: () => link.request("CLUSTER", "FAILOVER"),
      onLine: (line) => line.startsWith("-") && fail(line.slice(1)),
      closed: fail,
    });
    this.#attempt = { link, timer: after(ATTEMPT_TIMEOUT_MS, () => fail("timeout")) };
  }
}
