// The inputs (events) and outputs (effects) of the cluster state machine. machine.ts describes when to send
// and execute them.
import type { SubscriptionKey } from "./bus/interest.ts";
import type { BusMessage, LinkId, NodeId } from "./bus/message.ts";
import type { ClusterOptions } from "./options.ts";
import type { ReplicationFacts } from "./state.ts";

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
   * `isRefused` is true if the peer's host refused the connection.
   */
  | { readonly type: "unlinked"; readonly link: LinkId; readonly isRefused?: boolean }
  /**
   * Bytes arrived but completed no message. This keeps a large Pub/Sub message from being mistaken for
   * silence.
   */
  | { readonly type: "partialData"; readonly link: LinkId }
  | { readonly type: "received"; readonly link: LinkId; readonly message: BusMessage }
  /**
   * The link received a malformed message or an invalid signature. The state machine responds with
   * `disconnect`.
   */
  | { readonly type: "malformed"; readonly link: LinkId; readonly reason: string }
  | { readonly type: "configured"; readonly options: ClusterOptions }
  /**
   * nodes.conf could not be saved. `ofStep` is true if the save was the last step's synchronous `persist`.
   * None of that step's effects were executed, and the effects of this event replace them.
   */
  | { readonly type: "saveFailed"; readonly reason: string; readonly ofStep: boolean }
  /** nodes.conf was saved after an earlier failure. */
  | { readonly type: "saved" }
  /** A channel or pattern got its first local subscriber. */
  | { readonly type: "subscribed"; readonly key: SubscriptionKey }
  /** The replication status changed. Changes to the offset alone are sent at most every 100 ms. */
  | { readonly type: "replication"; readonly facts: ReplicationFacts }
  /** The replication stream has imported keys into these slots; `facts` include those keys. */
  | { readonly type: "imported"; readonly slots: readonly number[]; readonly facts: ReplicationFacts }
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
   * Write nodes.conf. With `sync`, the file must be on disk before any later effect runs (see `saveFailed`).
   * With `brief` as well, it only has to survive a process crash, and must reach the disk within about a
   * second. Without `sync`, the server may defer the write to its next tick.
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
  /** Close a link. With `isReplaced`, deliver the data already sent first. Incoming data may be discarded. */
  | { readonly type: "disconnect"; readonly link: LinkId; readonly isReplaced?: true }
  /** Replicate from this master instead of the previous one. */
  | {
      readonly type: "replicateFrom";
      readonly node: NodeId;
      readonly ip: string;
      readonly port: number;
      /**
       * True if the local data is an earlier state of this master's data. If false, it must not count as a
       * copy until a full sync completes.
       */
      readonly sharesHistory: boolean;
    }
  /** Stop replicating and keep the data. */
  | { readonly type: "promote" }
  | { readonly type: "emptyKeyspace" }
  | { readonly type: "deleteSlotKeys"; readonly slots: readonly number[] }
  /**
   * Another node now serves these slots. Their keys stay for now, but client-side caches of them are no
   * longer kept up to date here.
   */
  | { readonly type: "disownSlotKeys"; readonly slots: readonly number[] }
  /** Pause client writes and replication PINGs until `untilMs` or a `resumeWrites`. */
  | { readonly type: "pauseWrites"; readonly untilMs: number }
  | { readonly type: "resumeWrites" }
  /**
   * Replica: stop or resume sending acknowledgements to the master, then send a `replication` event
   * immediately.
   */
  | { readonly type: "fenceAcks"; readonly on: boolean }
  /** Deliver a Pub/Sub message from another node to local subscribers. */
  | {
      readonly type: "deliver";
      readonly shard: boolean;
      readonly channel: Uint8Array;
      readonly payload: Uint8Array;
    }
  /** `knownSubscription` advanced. Subscriptions up to that number can be confirmed to their clients. */
  | { readonly type: "subscriptionsKnown" }
  | { readonly type: "log"; readonly level: LogLevel; readonly text: string }
  /** An epoch that an atomic slot migration was waiting for has been granted. */
  | { readonly type: "epochReserved" }
  /** `serveHere` or the result of `route` changed. Blocked clients must be checked again. */
  | { readonly type: "routesChanged" };
