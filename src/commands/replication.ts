// The interface through which command handlers control replication.
import type { PsyncRequest } from "../replication/psync.ts";
import type { LinkState } from "../replication/replica.ts";
import type { Reply } from "../resp/reply.ts";
import type { Client } from "./client.ts";

/** The data for the ROLE reply. */
export type Role =
  | {
      readonly name: "master";
      readonly offset: number;
      readonly replicas: readonly { readonly ip: string; readonly port: number; readonly offset: number }[];
    }
  | {
      readonly name: "slave";
      readonly host: string;
      readonly port: number;
      readonly state: LinkState;
      readonly offset: number;
    };

/** A REPLCONF setting that a replica sends before it requests a sync. */
export type ReplicaSetting =
  | { readonly type: "port"; readonly port: number }
  | { readonly type: "address"; readonly address: string }
  | { readonly type: "capability"; readonly name: string }
  /** REPLCONF VERSION, which Valkey sends since 8.0. */
  | { readonly type: "version"; readonly major: number }
  /** REPLCONF RDB-ONLY: the replica wants the RDB but no command stream after it. */
  | { readonly type: "rdbOnly"; readonly on: boolean }
  /** REPLCONF RDB-FILTER-ONLY: the replica wants an RDB without keys. */
  | { readonly type: "withoutKeys"; readonly on: boolean };

export interface FailoverRequest {
  /** The replica to promote. If undefined, the first replica that catches up is promoted. */
  readonly target: { readonly host: string; readonly port: number } | undefined;
  /** True to promote the target when the timeout expires, even if it has not caught up. */
  readonly isForced: boolean;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
}

/** Replication, on both the master side and the replica side. */
export interface Replication {
  readonly role: Role;
  /** Returns the error message if the client cannot start a sync now, otherwise undefined. */
  refusal(client: Client): string | undefined;
  readonly transitions: {
    /** Starts replicating from the given master. Returns false if this server already replicates from it. */
    becomeReplica(host: string, port: number): boolean;
    becomeMaster(): void;
  };
  /** FAILOVER. The methods throw a ReplyError if the server's state does not allow them. */
  readonly failover: {
    readonly isRunning: boolean;
    /** Starts a coordinated failover, which promotes a replica once it has caught up. */
    begin(request: FailoverRequest): void;
    abort(): void;
    /** Handles PSYNC FAILOVER by promoting this replica, provided that `replId` is its replication ID. */
    takeOver(replId: string): void;
  };
  readonly master: {
    /** Returns true if the client is one of this server's replicas. */
    isReplica(client: Client): boolean;
    /** True if a connected replica may not read every RDB version. */
    readonly hasForeignReplica: boolean;
    /** The newest RDB version of a stream that every connected replica reads. */
    readonly streamRdbVersion: number;
    applySetting(client: Client, setting: ReplicaSetting): void;
    /** Returns the reply to REPLCONF CHALLENGE. */
    challenge(client: Client): string;
    /** Handles REPLCONF PROOF, which has no reply. */
    handleProof(client: Client, proof: string): void;
    /** Starts the client's sync. `request` is undefined for SYNC, which gets no status line before the RDB. */
    attach(client: Client, request: PsyncRequest | undefined, reply: Reply): void;
    /** Handles REPLCONF ACK. A replica may add its fsynced offset, the keys that it has yet to index, and its shutdown. */
    handleAck(
      client: Client,
      offset: number,
      syncedOffset?: number,
      importWork?: number,
      isStopping?: boolean,
    ): void;
  };
  /** REPLCONF WRITE-HOLD. */
  readonly writeHold: {
    /**
     * Postpones writes until the client sends PSYNC or disconnects, or the lease expires. Returns the node's line
     * of CLUSTER NODES. Throws a ReplyError if no hold can begin now.
     */
    begin(client: Client, leaseMs: number): string;
    release(client: Client): void;
  };
  /** Handles REPLCONF GETACK, which is ignored unless the client is the master. */
  readonly replica: { handleGetAck(client: Client): void };
  readonly waiters: {
    /** Delays the client's current reply until everything logged so far is committed. */
    delayReply(client: Client): void;
    /**
     * Implements WAIT. Replies with the number of replicas that have acknowledged the client's writes, once
     * that number reaches `count` or the timeout expires. A timeout of 0 means none.
     */
    wait(client: Client, count: number, timeoutMs: number, reply: Reply): void;
    /**
     * Implements WAITAOF. Like `wait`, but waits until the writes are fsynced to the replicas' AOFs and, if
     * `local` is true, to this server's AOF. Throws a ReplyError if `local` is true and the AOF is disabled.
     */
    waitForAof(client: Client, local: boolean, count: number, timeoutMs: number, reply: Reply): void;
    /** Implements WAITBUCKET. Replies 1 once the bucket has all earlier writes, or 0 after the timeout. */
    waitForBucket(client: Client, timeoutMs: number, reply: Reply): void;
  };
}
