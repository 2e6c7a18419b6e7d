// The interfaces through which command handlers move keys between nodes: key by key (MIGRATE and RESTORE), or
// by atomic slot migration.
import type { SlotRange } from "../base/slot-bitmap.ts";
import type { NodeId } from "../cluster/bus/message.ts";
import type { SlotMove } from "../cluster/requests/atomic-migration.ts";
import type { MovingKeys } from "../engine/moving-keys.ts";
import type { SteppedRestore } from "../engine/stepped-restore.ts";
import type { Reply } from "../resp/reply.ts";
import type { Client } from "./client.ts";

/**
 * A parsed MIGRATE request. It owns copies of its byte arrays, because the transfer outlives the request
 * buffer.
 */
export interface MigrateRequest {
  readonly host: string;
  /** Parsed like C's `atoi`. */
  readonly port: number;
  /**
   * A handle to the requested keys that exist on this node. `Migration.begin` is responsible for closing the
   * handle.
   */
  readonly keys: MovingKeys;
  /** The database number on the target. It is not validated here. */
  readonly database: bigint;
  /** Maximum time without progress from the target. */
  readonly timeoutMs: number;
  readonly copy: boolean;
  readonly replace: boolean;
  /** The arguments for AUTH: a password, or a user name and a password. */
  readonly auth: readonly Uint8Array[] | undefined;
}

/** The source side of key-by-key migration. */
export interface Migration {
  /** Starts the transfer. The client, and any writes to the keys, wait until the target has replied. */
  begin(client: Client, request: MigrateRequest): void;
  /** The number of cached connections to targets. */
  readonly cachedLinkCount: number;
}

/**
 * Provides RESTORE payloads that the server has already decoded. The server decodes a large payload
 * incrementally before the command runs, so that the decoding does not stall other clients.
 */
export interface Restores {
  /**
   * Returns the payload already decoded for the current request, or undefined if the handler must decode it.
   */
  take(): SteppedRestore | undefined;
}

/** The node's atomic slot migrations, both exports (as source) and imports (as target). */
export interface SlotMigrations {
  /**
   * Starts one export per entry of `moves`, each to one target. The client waits, and receives OK once every
   * target has accepted. If any target rejects, the client receives the error and no export starts. The
   * caller has already validated the request against local state.
   */
  migrate(client: Client, moves: readonly SlotMove[]): void;
  /**
   * Starts an import of slots that all belong to one other node. The client waits, and receives the job ID.
   */
  import(client: Client, ranges: readonly SlotRange[]): void;
  isExporting(slot: number): boolean;
  /** Cancels all active exports and returns their number. */
  cancelExports(): number;
  /**
   * Cancels the active job with this ID, or all active jobs if `id` is undefined. Returns the number of
   * cancelled jobs.
   */
  cancel(id: string | undefined): number;
  /**
   * Handles CLUSTER SYNCSLOTS, the internal protocol between source and target. Throws a ReplyError for an
   * invalid message.
   */
  sync(client: Client, words: readonly string[], reply: Reply): void;
  /** All active jobs and the most recently finished ones, oldest first. */
  readonly jobs: readonly SlotMigrationJob[];
}

export type SlotMigrationPhase =
  | "connecting"
  /** A snapshot of the slots is being transferred. */
  | "snapshot"
  /** The writes made since the snapshot are being streamed. */
  | "streaming"
  /** Requests for the slots are postponed until the target owns them. */
  | "transferring"
  | "done"
  | "failed"
  /** Cancelled by an operator. */
  | "cancelled";

/** One atomic slot migration, as seen by this node. */
export interface SlotMigrationJob {
  /** 40 hex digits. Source and target use the same ID. */
  readonly id: string;
  readonly operation: "export" | "import";
  readonly ranges: readonly SlotRange[];
  readonly source: NodeId;
  readonly target: NodeId;
  readonly createdAtMs: number;
  readonly startedAtMs: number;
  /** Time of the last phase change. */
  readonly updatedAtMs: number;
  /** Time of the last message from the other node. */
  readonly ackedAtMs: number;
  readonly endedAtMs: number | undefined;
  readonly phase: SlotMigrationPhase;
  /** The error message if the job failed, otherwise empty. */
  readonly message: string;
  readonly keysSent: number;
  /** Bytes of writes that the source has not sent yet. Always 0 on the target. */
  readonly backlogBytes: number;
  readonly retries: number;
  /** How long the source postponed requests for the slots. Always 0 on the target. */
  readonly pauseMs: number;
}
