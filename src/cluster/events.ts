// Defines the inputs (events) and outputs (effects) of the cluster state machine. The state machine handles
// one event per "step" and returns a list of effects, which the server executes in order. machine.ts has the
// details. A "link" is one cluster bus connection.
import type { SubscriptionKey } from "./bus/interest.ts";
import type { BusMessage, LinkId, NodeId } from "./bus/message.ts";
import type { ClusterOptions } from "./options.ts";
import type { ReplicationFacts } from "./state.ts";
import type { ImportProgress } from "./slot-table.ts";
import type { Handover, HandoverReport, StreamPosition } from "./state/handovers.ts";

export type ClusterEvent =
  /** Sent every 100 ms. */
  | {
      readonly type: "tick";
      /** Current replication status. */ readonly facts?: ReplicationFacts;
    }
  /** The link requested by a `connect` effect is up. */
  | { readonly type: "linked"; readonly link: LinkId; readonly localIp: string; readonly remoteIp: string }
  /** A peer connected to the bus port. The server assigns a negative link id that is never reused. */
  | { readonly type: "accepted"; readonly link: LinkId; readonly localIp: string; readonly remoteIp: string }
  /**
   * A link closed or failed to connect. Not sent for links that the state machine disconnected itself.
   * `isRefused` is true if the peer's machine refused the connection.
   */
  | { readonly type: "unlinked"; readonly link: LinkId; readonly isRefused?: boolean }
  /**
   * Bytes arrived but did not complete a message. This event keeps the link from appearing idle while a large
   * Pub/Sub message is arriving.
   */
  | { readonly type: "partialData"; readonly link: LinkId }
  | { readonly type: "received"; readonly link: LinkId; readonly message: BusMessage }
  /**
   * The link received a malformed message or an invalid signature. The state machine responds with
   * `disconnect`.
   */
  | { readonly type: "malformed"; readonly link: LinkId; readonly reason: string }
  /** The result of a `resolve` effect. `ips` is empty if the lookup failed. */
  | { readonly type: "resolved"; readonly name: string; readonly ips: readonly string[] }
  | { readonly type: "configured"; readonly options: ClusterOptions }
  /**
   * nodes.conf could not be saved. `ofStep` is true if the last step had requested the save with a `persist`
   * effect that has `sync` set. In that case the server has skipped all other effects of that step, and
   * executes the effects of this event instead.
   */
  | { readonly type: "saveFailed"; readonly reason: string; readonly ofStep: boolean }
  /** nodes.conf was saved after an earlier failure. */
  | { readonly type: "saved" }
  /** The node is about to exit cleanly. */
  | { readonly type: "shutdown" }
  /** A new solo node serves its first request for keys (see address-check.ts). */
  | { readonly type: "used" }
  /** A channel or pattern got its first local subscriber. */
  | { readonly type: "subscribed"; readonly key: SubscriptionKey }
  /** The replication status changed. Changes to the offset alone are sent at most every 100 ms. */
  | { readonly type: "replication"; readonly facts: ReplicationFacts }
  /**
   * This replica has applied keys that its master imported into these slots. The offset in `facts` already
   * includes those keys.
   */
  | {
      readonly type: "imported";
      readonly slots: ReadonlyMap<number, ImportProgress>;
      readonly facts: ReplicationFacts;
    }
  /** This replica has read a claim in its master's stream. */
  | { readonly type: "claimLogged"; readonly claim: SlotClaim }
  /**
   * The data set is loading. Until `loaded`, the node replies to peers but starts nothing that needs the
   * data.
   */
  | { readonly type: "loading" }
  /** The data set was loaded from disk. Slots that contain keys are then checked against the slot table. */
  | { readonly type: "loaded" };

export type LogLevel = "debug" | "verbose" | "notice" | "warning";

export type ClusterEffect =
  /**
   * Write nodes.conf.
   * - `sync` alone: the file must be on disk (fsync) before any later effect runs. See also `saveFailed`.
   * - `sync` and `brief`: the file must be written before any later effect runs, so that it survives a
   *   process crash. The fsync may follow within about a second.
   * - Without `sync`: the server may defer the write to its next tick.
   */
  | { readonly type: "persist"; readonly sync: boolean; readonly brief?: true }
  /** Send a message. It is dropped if the link has closed. */
  | { readonly type: "send"; readonly link: LinkId; readonly message: BusMessage }
  | {
      readonly type: "connect";
      readonly link: LinkId;
      readonly node: NodeId;
      readonly ip: string;
      readonly port: number;
    }
  /**
   * Close a link. `isReplaced` means that another link to the same peer takes over, and that the data already
   * sent must still be delivered. Incoming data may be discarded.
   */
  | { readonly type: "disconnect"; readonly link: LinkId; readonly isReplaced?: true }
  /** Look up a hostname, and send exactly one `resolved` event. */
  | { readonly type: "resolve"; readonly name: string }
  /** Replicate from this master instead of the previous one. */
  | {
      readonly type: "replicateFrom";
      readonly node: NodeId;
      readonly ip: string;
      readonly port: number;
      /**
       * True if the local data is an earlier state of this master's data. If false, the local data must not
       * qualify this replica for a failover until a full sync completes.
       */
      readonly sharesHistory: boolean;
    }
  /** Stop replicating and keep the data. */
  | { readonly type: "promote" }
  | { readonly type: "emptyKeyspace" }
  | { readonly type: "deleteSlotKeys"; readonly slots: readonly number[] }
  /**
   * Another node now serves these slots. Their keys are not deleted yet. But this node will not see future
   * changes to the keys, so it can no longer send invalidations to clients that have cached them (CLIENT
   * TRACKING).
   */
  | { readonly type: "disownSlotKeys"; readonly slots: readonly number[] }
  /** Pause client writes and replication PINGs until `resumeWrites`. */
  | { readonly type: "pauseWrites" }
  | { readonly type: "resumeWrites" }
  /** The nodes that a write waits for may have changed (see `awaitedNodes` in failover/in-sync/list-changes.ts). */
  | { readonly type: "listChanged" }
  /** The targets of atomic migrations have committed all of this master's data. */
  | { readonly type: "exportedLastSlot" }
  /** Deliver a Pub/Sub message from another node to local subscribers. */
  | {
      readonly type: "deliver";
      readonly shard: boolean;
      readonly channel: Uint8Array;
      readonly payload: Uint8Array;
      readonly publisher: NodeId;
      readonly position: StreamPosition | undefined;
    }
  /** Open a replay buffer for each of these pinned databases, which are about to arrive (see handover.ts). */
  | { readonly type: "handoverStarted"; readonly handover: Handover; readonly databases: readonly number[] }
  /** The markers that an atomic slot migration was waiting for have arrived. */
  | { readonly type: "handoverReady" }
  | { readonly type: "handoverReported"; readonly report: HandoverReport }
  | {
      readonly type: "handoverEnded";
      readonly id: string;
      readonly database: number;
      readonly isTaken: boolean;
    }
  /**
   * `state.knownSubscription` has advanced: the publishing peers now know all local subscriptions up to that
   * sequence number, so these subscriptions can be confirmed to their clients (see bus/pubsub.ts).
   */
  | { readonly type: "subscriptionsKnown" }
  | { readonly type: "log"; readonly level: LogLevel; readonly text: string }
  /**
   * The masters have voted for the new epoch that an atomic slot migration was waiting for (see
   * requests/reservations.ts).
   */
  | { readonly type: "epochReserved" }
  /** The routing of some slots has changed (see route.ts). Blocked clients must be checked again. */
  | { readonly type: "routesChanged" };

/** A master has taken these slots with this configEpoch. */
export interface SlotClaim {
  readonly node: NodeId;
  readonly epoch: number;
  readonly slots: readonly number[];
}
