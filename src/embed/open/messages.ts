// The messages between the application's thread and the worker thread that runs the node.
import type { ServerRecord } from "./record.ts";

/** Another process may then own a new directory at the same path, so the node must stop. */
export const LOCK_LOST = "the directory or its lock was deleted or moved";

export interface StartMessage extends Omit<ServerRecord, "port"> {
  readonly dir: string;
  /** The entry of the lock that the application's thread owns. */
  readonly lockPath: string;
  /** See `OwnedLock.wasAbandonedHere`. */
  readonly wasAbandonedHere: boolean;
  /** True if this is a takeover from a process that has not released the lock, and whose clients may reconnect. */
  readonly followsKill: boolean;
  /** Undefined selects a free port. */
  readonly port: number | undefined;
  /** The memory of a ThreadStatus. */
  readonly status: SharedArrayBuffer;
}

export type ParentMessage = StartMessage | "stop";

export type WorkerMessage =
  | { readonly kind: "ready"; readonly port: number }
  | { readonly kind: "error"; readonly text: string } // the node keeps running
  | { readonly kind: "stopped"; readonly cause: string | undefined }; // no cause: the requested stop has succeeded
