// Decides whether a slot must accept writes in the current state, and for how long it has failed to.
//
// A shard must serve in each of these cases, if the nodes concerned work (reachability.ts) and reach a quorum:
//
//  1. All its nodes reach each other, whatever has happened to them before.
//  2. Its master has not restarted, or has recovered since. The master continues alone if necessary.
//  3. Its master is recovering, and reaches all nodes of the in-sync list. A restart starts a recovery under every
//     fsync policy. If the master's AOF may have lost writes, only case 1 applies: any node may have the last copy.
//  4. A replica is listed, and has not restarted since. The master has lost its quorum, or can yield to that replica.
//
// With `cluster-write-acks N`, the node that serves must also reach N replicas. Cases 2 to 4 rely on INFO.
import type { Cluster, Shard } from "../cluster.ts";
import type { Server } from "../server.ts";
import {
  configEpochOf,
  hasAof,
  hasKey,
  hasSlots,
  isAsynchronous,
  isBarred,
  newestClaimant,
  requiredAcksOf,
  syncsEveryWrite,
} from "./observations.ts";
import type { Probe, Write } from "./probe.ts";
import { Reachability } from "./reachability.ts";

/** A shard that must serve acknowledges a write within this time after the last change of the faults. */
export const PROGRESS_BOUND = { nodeTimeouts: 4, extraMs: 10_000 } as const;

/** A shard that serves has adopted a new set of voters after this time. */
const VOTER_CHANGE_MS = 2000;

export const progressBoundMs = (nodeTimeoutMs: number): number =>
  PROGRESS_BOUND.nodeTimeouts * nodeTimeoutMs + PROGRESS_BOUND.extraMs;

/** The node that has had the greatest configEpoch of its shard. It may be down. */
interface LastMaster {
  readonly server: Server;
  readonly configEpoch: number;
  readonly hasSlots: boolean;
}

export class Progress {
  readonly boundMs: number;
  readonly #masters = new Map<Shard, LastMaster>();
  /** The sets of masters with slots that a shard may still use as its voters. The last set is the current one. */
  #voterSets: (readonly Server[])[] = [];
  /** When the first write was acknowledged under the current voters. */
  #servedAtMs: number | undefined;
  /** The servers whose files a fault has changed, until they have a new acknowledged write. */
  readonly #damaged = new Set<Server>();
  /** The last node that was seen to own the slot. */
  #owner: Server | undefined;
  /** The faults since `#sinceMs`. Empty if no progress is due. */
  #situation = "";
  #sinceMs = 0;

  constructor(
    private readonly cluster: Cluster,
    private readonly probe: Probe,
  ) {
    const timeouts = cluster.servers.map(({ directives }) => Number(directives["cluster-node-timeout"]));
    this.boundMs = progressBoundMs(Math.max(...timeouts));
    this.observe();
  }

  /** Notes the current roles. Call before a process ends. */
  observe(): void {
    const { cluster } = this;
    this.#owner = newestClaimant(cluster, this.probe.slot) ?? this.#owner;
    for (const shard of cluster.shards)
      for (const server of shard.filter(({ isMaster }) => isMaster)) {
        const last = this.#masters.get(shard);
        const configEpoch = configEpochOf(server);
        if (configEpoch >= (last?.configEpoch ?? 0) && (hasSlots(server) || last?.server === server))
          this.#masters.set(shard, { server, configEpoch, hasSlots: hasSlots(server) });
      }
    const voters = this.#shardsWithSlots.map((shard) => this.#masters.get(shard)!.server);
    const known = this.#voterSets.at(-1);
    if (known?.length === voters.length && voters.every((voter) => known.includes(voter))) return;
    this.#voterSets.push(voters);
    this.#servedAtMs = undefined;
  }

  get #shardsWithSlots(): Shard[] {
    return this.cluster.shards.filter((shard) => this.#masters.get(shard)?.hasSlots);
  }

  onDiskReplaced(server: Server): void {
    this.#damaged.add(server);
  }

  onAck({ server, key, process }: Write): void {
    for (const each of this.#damaged) if (process.isAlive && hasKey(each, key)) this.#damaged.delete(each);
    const { nowMs } = this.cluster.sim;
    this.observe();
    this.#owner = server;
    this.#servedAtMs ??= nowMs;
    if (nowMs - this.#servedAtMs >= VOTER_CHANGE_MS) this.#voterSets = this.#voterSets.slice(-1);
    this.reset();
  }

  /** Starts the bound again. */
  reset(): void {
    this.#situation = "";
  }

  /** True if the slot must accept writes in the current state. */
  get isDue(): boolean {
    return this.#isDueWith(new Reachability(this.cluster));
  }

  #isDueWith(faults: Reachability): boolean {
    this.observe();
    const owner = this.#owner;
    const shard = this.cluster.shards.find((each) => each.includes(owner!));
    const leader = shard && this.#leaderOf(shard, faults);
    if (leader === undefined || faults.hasPartialFault) return false;
    if (leader.directives["cluster-require-full-coverage"] === "no") return true;
    // By default, the cluster is down while any shard is.
    return this.#shardsWithSlots.every((each) => {
      const other = this.#leaderOf(each, faults);
      return other !== undefined && faults.connects(leader, other);
    });
  }

  /** Returns a node that could serve the shard's slots, if the shard must serve. */
  #leaderOf(shard: Shard, faults: Reachability): Server | undefined {
    const master = this.#masters.get(shard)?.server;
    if (master === undefined) return undefined;
    const peersOf = (server: Server): Server[] => shard.filter((peer) => faults.connects(server, peer));
    const hasQuorum = (server: Server, counts = (_voter: Server): boolean => true): boolean =>
      this.#voterSets.every((voters) => {
        const reached = voters.filter(
          (voter) => faults.working.includes(voter) && faults.connects(server, voter),
        );
        return reached.filter(counts).length > voters.length / 2;
      });
    const canServe = (server: Server): boolean => {
      const replicas = peersOf(server).filter(
        (peer) => peer !== server && faults.working.includes(peer) && !isBarred(peer),
      );
      return (
        faults.working.includes(server) && hasQuorum(server) && replicas.length >= requiredAcksOf(server)
      );
    };
    // The master does not vote for its successor.
    const canWin = (server: Server): boolean =>
      canServe(server) && hasQuorum(server, (voter) => voter !== master);

    if (canServe(master)) {
      const peers = peersOf(master);
      // The recovery may end with the election of any node that answers.
      const canRecover = peers.every((peer) => peer === master || canWin(peer));
      const isComplete = shard.every((server) => peersOf(server).length === shard.length);
      if (canRecover && isComplete) return master;
      const { in_sync_status: status, in_sync_nodes: ids = master.id } = master.replicationInfo;
      if (master.isMaster && status !== "recovering") return master;
      const reachesList = ids.split(" ").every((id) => peers.some((peer) => peer.id === id));
      const mayHaveLostWrites = this.#damaged.has(master) || (hasAof(master) && !syncsEveryWrite(master));
      if (master.isMaster && canRecover && reachesList && !mayHaveLostWrites) return master;
    }

    const isFailedFor = (voter: Server): boolean => !faults.connects(voter, master);
    const canYieldTo = (replica: Server): boolean =>
      hasQuorum(master) &&
      (faults.connects(master, replica) || master.replicationInfo["in_sync_status"] === "serving");
    return shard.find(
      (server) =>
        server !== master &&
        canWin(server) &&
        (hasQuorum(server, isFailedFor) || canYieldTo(server)) &&
        this.#isElectable(server),
    );
  }

  /** Under Redis's rules, any replica that has synced may be elected. */
  #isElectable(replica: Server): boolean {
    if (isBarred(replica) || replica.isMaster) return false;
    if (!isAsynchronous(replica)) return replica.replicationInfo["in_sync_status"] === "listed";
    return replica.starts === 1 && hasKey(replica, this.probe.writes[0]!.key);
  }

  /** Call periodically. Describes the stall if the bound has passed, and then starts to count again. */
  poll(): string | undefined {
    const { nowMs } = this.cluster.sim;
    const faults = new Reachability(this.cluster);
    const situation = this.#isDueWith(faults) ? faults.fingerprint : "";
    if (situation !== this.#situation) [this.#situation, this.#sinceMs] = [situation, nowMs];
    if (situation === "" || nowMs - this.#sinceMs < this.boundMs) return undefined;
    this.#sinceMs = nowMs;
    return `no progress: no write was acknowledged for ${this.boundMs} ms, although ${faults.words} (last refusal: ${this.probe.lastRefusal})`;
  }
}
