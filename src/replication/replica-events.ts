// What a replica's machine (replica.ts) is told, what it wants done, and what it reads of the server around it.
import type { Part } from "../resp/encode.ts";

/** What the machine reads of the server around it, anew at each step. */
export interface ReplicaSurroundings {
  /** The history the data at hand is part of; undefined when it is nobody's and only a full copy will do. */
  readonly replId: string | undefined;
  /** Bytes of that history applied so far. */
  readonly offset: number;
  /** How many of them the append-only file has on disk; undefined = there is none. */
  readonly syncedOffset: number | undefined;
  /** Port and address the master shall name for this server. */
  readonly port: number;
  readonly announceIp: Part | undefined;
  readonly user: Part | undefined;
  readonly password: Part | undefined;
  /** Who this server is (holders.ts), for a master that counts on its acknowledgements; undefined = no node of a cluster. */
  readonly member: string | undefined;
  /** The node that alone may replace our data: another may have got its address. Undefined = we are no node of a cluster. */
  readonly masterId: string | undefined;
  /** Nothing is acknowledged: another replica is about to take the master's place (cluster/failover/heirs/standing.ts). */
  readonly withholdsAcks: boolean;
  /** The master is a replica of ours as yet, and learns by our PSYNC that it is to take our place. */
  readonly isHandingOver: boolean;
  /** The data of the last run is still being loaded: which history it is part of, and up to where, shows later. */
  readonly isLoading: boolean;
  /** Silence after which the master counts as gone: repl-timeout. */
  readonly timeoutMs: number;
}

export type ReplicaEvent =
  /** `sharesHistory`: it is our master at another address, or its heir. A copy that came whole is loaded first. */
  | {
      readonly type: "follow";
      readonly host: string;
      readonly port: number;
      readonly sharesHistory?: boolean;
    }
  | { readonly type: "stop" }
  | { readonly type: "connected" }
  | { readonly type: "closed"; readonly reason: string }
  | { readonly type: "received"; readonly bytes: Uint8Array }
  /** The copy is in place. */
  | { readonly type: "loaded" }
  | { readonly type: "loadFailed"; readonly reason: string }
  /** The stream held REPLCONF GETACK. */
  | { readonly type: "acknowledge" }
  | { readonly type: "tick" };

export type ReplicaEffect =
  | { readonly type: "connect"; readonly host: string; readonly port: number }
  | { readonly type: "send"; readonly bytes: Uint8Array }
  | { readonly type: "disconnect" }
  /** A full copy begins: from its end on the data is part of this history. */
  | {
      readonly type: "copyBegins";
      readonly replId: string | undefined;
      readonly offset: number;
      readonly size: number | undefined;
    }
  | { readonly type: "copy"; readonly bytes: Uint8Array }
  | { readonly type: "copyEnds" }
  /** The master goes on from our offset; under which id. */
  | { readonly type: "continues"; readonly replId: string | undefined }
  /** The replica that is to take our place has done so; or it has not, and what it said. */
  | { readonly type: "handedOver"; readonly refusal: string | undefined }
  /** Commands to apply; the shell counts them as applied. */
  | { readonly type: "stream"; readonly bytes: Uint8Array }
  | { readonly type: "log"; readonly level: "notice" | "warning"; readonly text: string };
