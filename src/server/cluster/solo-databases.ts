// A solo node (cluster/solo.ts) offers all its databases, and a cluster member only database 0. This file
// guards the transition. When the node joins a cluster:
//
// 1. No other database contains keys or search indexes. Otherwise the node refuses to join.
// 2. Neither the data files nor the replication history refer to another database. A member could not load
//    such a file after a crash, and its replicas could not apply such a stream.
// 3. A client that has another database selected gets errors until it selects database 0. Closing the
//    connection would be worse: some clients reconnect, ignore the failed SELECT and write to database 0.
//
// A member with `cluster-pinned-databases` keeps its other databases, so rule 3 does not apply to it. Turning that
// directive off is a second transition to database 0 alone.
import { type NodeAddress, addressKey } from "../../cluster/node.ts";
import type { Answer, ClusterRequest } from "../../cluster/requests/request.ts";
import { otherDatabasesText } from "../../cluster/solo.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { DatabaseScope } from "../../commands/databases.ts";
import type { Keys } from "../../engine/keys.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { DATABASE_UNAVAILABLE } from "../../resp/errors.ts";
import type { Conditions } from "../base/conditions.ts";
import { NEEDS_DATABASE } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { ReplicationState } from "../replication/state.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import { Emitter } from "../base/emitter.ts";

/** The requests that can end solo mode. All others either keep it or need a peer. */
const JOINING_REQUESTS: ReadonlySet<ClusterRequest["type"]> = new Set([
  "meet",
  "addSlots",
  "setSlot",
  "bumpEpoch",
  "setConfigEpoch",
]);

/** The sender repeats a refused MEET. Such packets cause at most one warning or failed rewrite per interval. */
const REPEAT_INTERVAL_MS = 10_000;
const MAX_WAITING_PEERS = 128;

const REWRITE_FAILED =
  "its data files may refer to databases other than 0 and cannot be rewritten. See the server log";

const hasIndexesText = (database: number): string =>
  `database ${database} has search indexes on this node. Copy them elsewhere with slotmesh import, and drop them first`;

const isRecent = (atMs: number): boolean => monotonicMs() - atMs < REPEAT_INTERVAL_MS;

interface SoloDatabasesParts {
  readonly blockedClients: BlockedClients;
  readonly clients: Clients;
  readonly conditions: Conditions;
  readonly databaseScope: DatabaseScope;
  readonly frame: ExecutionFrame;
  readonly keys: Keys;
  readonly log: Log;
  readonly persistence: NodePersistence;
  readonly scripting: { readonly busy: unknown };
  readonly state: ReplicationState;
}

export class SoloDatabases {
  /** Emitted when the databases become pinned, or stop being pinned. */
  readonly pinningChanged = new Emitter();
  /** The value of `cluster-pinned-databases`. */
  #pinsDatabases = false;
  /** The senders of MEET packets that arrived before this node was ready to join, by address. */
  readonly #waitingPeers = new Map<string, NodeAddress>();
  #warnedAtMs = -Infinity;
  #rewriteFailedAtMs = -Infinity;

  constructor(private readonly parts: SoloDatabasesParts) {}

  /** Call before a request runs. Returns the reason to refuse the request, if there is one. */
  prepareFor(request: ClusterRequest): string | undefined {
    const isMalformed = "refusal" in request && request.refusal !== undefined;
    const obstacle = JOINING_REQUESTS.has(request.type) && !isMalformed ? this.prepare() : undefined;
    return obstacle && `This node cannot join a cluster: ${obstacle}`;
  }

  /** Call immediately before the node gives up its other databases. Returns the obstacle, if there is one. */
  prepare(): string | undefined {
    const { databaseScope, persistence, state } = this.parts;
    if (!databaseScope.hasAll) return undefined;
    const obstacle = this.#temporaryObstacle() ?? this.#keysObstacle();
    if (obstacle !== undefined || !databaseScope.hasUsedOthers) return obstacle;
    state.renewHistory(); // first, because the RDB file records the history
    if (persistence.rewriteFiles()) return undefined;
    this.#rewriteFailedAtMs = monotonicMs();
    return REWRITE_FAILED;
  }

  /**
   * Returns true if a MEET from the cluster bus may end solo mode now. Called inside a step of the state
   * machine, so any preparation is left to `meetWaitingPeers`.
   */
  admitsPeer(peer: NodeAddress): boolean {
    const { conditions, databaseScope } = this.parts;
    if (!databaseScope.hasAll || (!databaseScope.hasUsedOthers && !conditions.isLoading)) return true;
    if (this.#waitingPeers.size < MAX_WAITING_PEERS) this.#waitingPeers.set(addressKey(peer), peer);
    return false;
  }

  /**
   * Called at each tick. Answers each postponed MEET with a MEET of this node, because the sender may have
   * given up during a long load.
   */
  meetWaitingPeers(meet: (peer: NodeAddress) => Answer): void {
    if (this.#waitingPeers.size === 0 || this.#temporaryObstacle() !== undefined) return;
    const peers = [...this.#waitingPeers.values()];
    this.#waitingPeers.clear();
    for (const peer of peers) {
      if (isRecent(this.#rewriteFailedAtMs)) return; // each attempt blocks the node
      this.parts.frame.run(() => this.#warnIfRefused(peer, meet(peer)));
    }
  }

  /** Call after each change of the cluster state. */
  update({ options, solo }: Readonly<ClusterState>): void {
    const { databaseScope } = this.parts;
    const hasAll = solo && options.solo; // CONFIG SET cluster-solo no leaves `solo` set
    if (hasAll === databaseScope.hasAll) return;
    databaseScope.hasAll = hasAll;
    this.#applyScope();
  }

  /** Applies `cluster-pinned-databases`. Returns the obstacle, if there is one. */
  setPinning(isOn: boolean): string | undefined {
    if (isOn === this.#pinsDatabases) return undefined;
    const obstacle = this.parts.databaseScope.hasAll ? undefined : this.#preparePinning(isOn);
    if (obstacle !== undefined) return obstacle;
    this.#pinsDatabases = isOn;
    this.#applyScope();
    return undefined;
  }

  #preparePinning(isOn: boolean): string | undefined {
    const { keys, persistence } = this.parts;
    if (isOn) return this.#requestObstacle();
    const [used] = keys.pinned.inUse();
    if (used !== undefined && keys.databases.size(used) === 0 && keys.pinned.hasIndexes(used))
      return hasIndexesText(used);
    if (used !== undefined)
      return `pinned database ${used} has keys on this node. Copy them elsewhere with slotmesh import, and empty the database first`;
    // `hasUsedOthers` is not enough here: a master's stream can continue in a database without a new SELECT.
    // The files are therefore always rewritten, which would store a running transaction's writes twice.
    return this.#temporaryObstacle(true) ?? (persistence.rewriteFiles() ? undefined : REWRITE_FAILED);
  }

  #applyScope(): void {
    const { clients, databaseScope, keys } = this.parts;
    const wasPinned = keys.pinned.isOn;
    keys.pinned.highest = this.#pinsDatabases && !databaseScope.hasAll ? databaseScope.count - 1 : 0;
    if (keys.pinned.isOn !== wasPinned) this.pinningChanged.emit();
    if (databaseScope.hasAll) return;
    databaseScope.hasUsedOthers = false;
    for (const client of Array.from(clients.all())) if (!client.isMaster) this.#restrict(client);
  }

  #restrict(client: ClientConnection): void {
    const { database, transaction } = client;
    // After a failed SELECT, the rest of a transaction would run in the wrong database.
    if (transaction !== undefined && (database !== 0 || transaction.selectsDatabase))
      transaction.isAborted = true;
    if (database === 0) return;
    if (this.parts.keys.pinned.isOn) {
      this.parts.databaseScope.hasUsedOthers = true;
      return;
    }
    client.setGate(NEEDS_DATABASE, true);
    if (client.state.kind === "blocked" && client.state.on === "keys")
      this.parts.blockedClients.unblockWithError(client, DATABASE_UNAVAILABLE);
  }

  #temporaryObstacle(hasUsedOthers?: boolean): string | undefined {
    if (this.parts.conditions.isLoading) return "it is still loading its data. Try again afterwards";
    return this.#requestObstacle(hasUsedOthers);
  }

  #requestObstacle(hasUsedOthers = this.parts.databaseScope.hasUsedOthers): string | undefined {
    const { clients, scripting } = this.parts;
    const isInTheWay = ({ isInScript, transaction }: ClientConnection): boolean =>
      (hasUsedOthers && isInScript) ||
      (transaction?.isExecuting === true && (hasUsedOthers || transaction.selectsDatabase));
    if (!(hasUsedOthers && scripting.busy !== undefined) && ![...clients.all()].some(isInTheWay))
      return undefined;
    return "a running transaction or script may use a database other than 0. Send the command on its own";
  }

  #keysObstacle(): string | undefined {
    const { databaseScope, keys } = this.parts;
    const numbers = Array.from({ length: databaseScope.count - 1 }, (_, index) => index + 1);
    const used = numbers.filter((database) => keys.databases.size(database) > 0);
    const indexed = numbers.find((database) => keys.pinned.hasIndexes(database));
    if (used.length === 0) return indexed === undefined ? undefined : hasIndexesText(indexed);
    if (!this.#pinsDatabases) return otherDatabasesText(used);
    return `database ${used[0]} has keys, and another master may own its slot. Copy them into the cluster with slotmesh import`;
  }

  #warnIfRefused({ ip, port }: NodeAddress, answer: Answer): void {
    if (!("error" in answer) || isRecent(this.#warnedAtMs)) return;
    this.#warnedAtMs = monotonicMs();
    this.parts.log.warn(`Ignoring CLUSTER MEET from ${ip}:${port}. ${answer.error.replace(/^ERR /, "")}`);
  }
}
