// Implements `auto-failover-on-shutdown`: before a master shuts down, it fails over to its best replica, so
// clients wait for milliseconds instead of the node timeout. The master invites a slotmesh replica over the bus,
// which needs no permission. Redis, Valkey and a replica that ignores the invitation get CLUSTER FAILOVER. If the
// replica does not take over, the master asks the next one.
import type { NodeTls } from "../connections/tls.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { isBarredFromFailover, isMaster, isSuspectedOrFailed, type ClusterNode } from "../../cluster/node.ts";
import type { Config } from "../../config/config.ts";
import type { Log } from "../../io/serving/log.ts";
import { after, type Timer } from "../../io/clock.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { PeerLink } from "../migration/peer-link.ts";
import type { ReplicationMaster } from "../replication/master.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { ReplicaLink } from "../replication/replica-link.ts";

/** Equal to a replica's timeout for a manual failover. */
const ATTEMPT_TIMEOUT_MS = 5000;
/** How long a replica has to accept the invitation before it gets the command. */
const INVITATION_TIMEOUT_MS = 500;

/**
 * Returns the replicas that may take over, or none if this master has no slots. Sorts by bus link, then by
 * replication link, then by offset: a disconnected replica's offset may belong to another history. Among the
 * connected replicas, those that may lack a type of the data come last. Built search indexes break a tie.
 */
function failoverCandidates(
  state: Readonly<ClusterState>,
  { replicas, types }: ReplicationMaster,
): ClusterNode[] {
  const { myself } = state;
  const confirmed = replicas.filter((link) => !types.mayLack(link));
  const isOnline = ({ id, ip, port }: ClusterNode, links: readonly ReplicaLink[] = replicas): boolean =>
    links.some(
      (link) => link.phase === "online" && (link.member?.id === id || (link.ip === ip && link.port === port)),
    );
  if (!isMaster(myself) || myself.slotCount === 0) return [];
  return state
    .replicasOf(myself)
    .filter((node) => node.replicationOffset > 0 || isOnline(node))
    .filter((node) => !isSuspectedOrFailed(node) && !isBarredFromFailover(node))
    .toSorted(
      (a, b) =>
        Number(b.linkUp) - Number(a.linkUp) ||
        Number(isOnline(b)) - Number(isOnline(a)) ||
        Number(isOnline(b, confirmed)) - Number(isOnline(a, confirmed)) ||
        b.replicationOffset - a.replicationOffset ||
        Number(a.indexes === "building") - Number(b.indexes === "building"),
    );
}

export interface FailoverParts {
  readonly config: Config;
  readonly tls: NodeTls;
  readonly log: Log;
  readonly replication: NodeReplication;
  readonly cluster: Pick<Cluster, "state" | "ask" | "bus"> | undefined;
}

interface Attempt {
  readonly candidate: ClusterNode;
  readonly timers: Timer[];
  link?: PeerLink;
}

export class ShutdownFailover {
  /** The current request. Undefined if no candidate is left. */
  #attempt: Attempt | undefined;
  readonly #asked = new Set<ClusterNode>();

  /** Returns undefined if there is no candidate. */
  static begin(parts: FailoverParts): ShutdownFailover | undefined {
    const { cluster } = parts;
    if (cluster === undefined) return undefined;
    const failover = new ShutdownFailover(parts, cluster.state);
    return failover.isOver ? undefined : failover;
  }

  private constructor(
    private readonly parts: FailoverParts,
    private readonly state: Readonly<ClusterState>,
  ) {
    this.#askNext();
  }

  /** True once a replica has taken over or all candidates have failed. */
  get isOver(): boolean {
    return this.#attempt === undefined || !isMaster(this.state.myself);
  }

  end(): void {
    this.#attempt?.link?.close();
    for (const timer of this.#attempt?.timers ?? []) timer.stop();
    this.#attempt = undefined;
  }

  #askNext(): void {
    const { cluster, log, replication } = this.parts;
    // Recompute the candidates: a replica that has switched masters meanwhile would replace the wrong master.
    const candidate = failoverCandidates(this.state, replication.master).find(
      (replica) => !this.#asked.has(replica),
    );
    if (candidate === undefined) return;
    this.#asked.add(candidate);
    log.write("notice", `Failover on shutdown: asking replica ${candidate.id} to take over.`);
    const attempt: Attempt = {
      candidate,
      timers: [after(ATTEMPT_TIMEOUT_MS, () => this.#fail(attempt, "timeout"))],
    };
    this.#attempt = attempt;
    const isSlotmesh = replication.master.replicas.some(({ member }) => member?.id === candidate.id);
    if (!isSlotmesh) return this.#sendCommand(attempt);
    attempt.timers.push(after(INVITATION_TIMEOUT_MS, () => this.#sendCommand(attempt)));
    cluster!.ask({ type: "inviteReplica", node: candidate.id });
  }

  #sendCommand(attempt: Attempt): void {
    if (this.#hasStarted(attempt)) return;
    const onRefused = (reason: string): void => {
      if (!this.#hasStarted(attempt)) this.#fail(attempt, reason);
    };
    attempt.link = new PeerLink(this.parts, attempt.candidate, ATTEMPT_TIMEOUT_MS, {
      connected: () => attempt.link!.request("CLUSTER", "FAILOVER"),
      onLine: (line) => line.startsWith("-") && onRefused(line.slice(1)),
      closed: onRefused,
    });
  }

  #hasStarted({ candidate }: Attempt): boolean {
    const { status } = this.state;
    return this.isOver || (candidate.linkUp && status.kind === "yielding" && status.to === candidate.id);
  }

  #fail({ candidate }: Attempt, reason: string): void {
    this.parts.log.warn(`Failover on shutdown: replica ${candidate.id} did not take over: ${reason}`);
    this.end();
    this.#askNext();
  }
}
