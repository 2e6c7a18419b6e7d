// Types for the replica state machine (replica.ts): its input events, its output effects, and the server
// state that it reads.
import type { Part } from "../resp/encode.ts";
import type { PeerHeartbeat } from "./link-silence.ts";

/** Server state that the state machine reads. The values are read again for each event. */
export interface ReplicaContext {
  /** Replication ID of the current data; undefined if there is none, which forces a full sync. */
  readonly replId: string | undefined;
  /** Replication offset applied so far. */
  readonly offset: number;
  /** Replication offset up to which the AOF is fsynced; undefined if the AOF is off. */
  readonly syncedOffset: number | undefined;
  /** During an atomic slot import: about the number of keys that the search indexes lack. */
  readonly importWork?: number | undefined;
  /** Port and IP address that this replica announces to the master. */
  readonly port: number;
  readonly announceIp: Part | undefined;
  readonly user: Part | undefined;
  readonly password: Part | undefined;
  /**
   * This replica's node ID and session, as `id/session` (see member-capabilities.ts). The master
   * needs them to count this replica's acknowledgements. Undefined outside cluster mode.
   */
  readonly member: string | undefined;
  /**
   * Node ID of the expected master. The ID prevents a sync from another node that has taken over the master's
   * address. Undefined outside cluster mode.
   */
  readonly masterId: string | undefined;
  /** True if this replica asks for a challenge, to prove its passwords (server/replication/replica-proofs.ts). */
  readonly needsProof?: boolean;
  /** The text of STAMP_CAPABILITY. */
  readonly stamp?: string | undefined;
  /** True if this replica has data, and the cluster bus does not confirm that the master still has its address. */
  readonly isMasterUnidentified?: boolean;
  /** The highest pinned database, with `cluster-pinned-databases`. */
  readonly pinnedDatabases?: number | undefined;
  /** Undefined outside cluster mode, and while this replica does not read from its link. */
  readonly masterHeartbeat?: PeerHeartbeat | undefined;
  /** True while this replica must send no acknowledgements: its AOF lacks the data, or its master has been replaced. */
  readonly suppressesAcks: boolean;
  /** True during a shutdown. The master then removes this replica from its in-sync list. */
  readonly isStopping?: boolean;
  /**
   * True while this server hands its master role to one of its replicas (the target) with the FAILOVER
   * command. This server connects to the target like a replica and sends `PSYNC … FAILOVER`, which promotes
   * the target.
   */
  readonly isFailingOver: boolean;
  /**
   * True while the server loads its data at startup. The replication ID and offset are not known until the
   * load ends.
   */
  readonly isLoading: boolean;
  /** `repl-timeout`: the link is closed if the master sends nothing for this long. */
  readonly timeoutMs: number;
}

export type ReplicaEvent =
  /**
   * Starts replicating from an address. `sharesHistory` is true if the address belongs to the same master,
   * which has moved, or to the replica that was promoted in its place. In that case, an RDB that is already
   * being loaded finishes loading before the replica connects.
   */
  | {
      readonly type: "replicate";
      readonly host: string;
      readonly port: number;
      readonly sharesHistory?: boolean;
    }
  | { readonly type: "stop" }
  | { readonly type: "connected" }
  | { readonly type: "closed"; readonly reason: string }
  | { readonly type: "received"; readonly bytes: Uint8Array }
  /** The RDB has been loaded. */
  | { readonly type: "loaded" }
  | { readonly type: "loadFailed"; readonly reason: string }
  /** The RDB or the stream contains data that this server cannot store. Another sync would probably fail too. */
  | { readonly type: "unsupported"; readonly reason: string }
  /** The RDB does not fit in memory. Each further attempt costs the master gigabytes. */
  | { readonly type: "tooLarge"; readonly reason: string }
  /** The replication stream contained REPLCONF GETACK. */
  | { readonly type: "acknowledge" }
  | { readonly type: "tick" };

export type ReplicaEffect =
  | { readonly type: "connect"; readonly host: string; readonly port: number }
  | { readonly type: "send"; readonly bytes: Uint8Array }
  | { readonly type: "disconnect" }
  /** The master's reply to REPLCONF CHALLENGE. */
  | { readonly type: "challenge"; readonly text: string }
  /** An RDB transfer starts. Once the RDB is loaded, the data has this replication ID and offset. */
  | {
      readonly type: "rdbStart";
      readonly replId: string | undefined;
      readonly offset: number;
      readonly size: number | undefined;
    }
  | { readonly type: "rdbData"; readonly bytes: Uint8Array }
  | { readonly type: "rdbEnd" }
  /** The master accepted a partial resync. `replId` is its current ID, if it sent one. */
  | { readonly type: "partialResync"; readonly replId: string | undefined }
  /**
   * Result of `PSYNC … FAILOVER`. `refusal` is the target's reply if the target refused, or undefined if the
   * target is now the master.
   */
  | { readonly type: "failoverResult"; readonly refusal: string | undefined }
  /** Commands to apply. The server advances the replication offset. */
  | { readonly type: "stream"; readonly bytes: Uint8Array }
  | { readonly type: "log"; readonly level: "notice" | "warning"; readonly text: string };
