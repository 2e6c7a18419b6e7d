// The messages between the application's thread and the worker thread that runs the node.
import type { Credentials } from "../../bucket/s3/credentials.ts";
import type { ServerRecord } from "./record.ts";

/** Another process may then own a new directory at the same path, so the node must stop. */
export const LOCK_LOST = "the directory or its lock was deleted or moved";

/** What the node needs for a bucket, besides its directives. None of it is stored in the record. */
export interface BucketAccess {
  readonly region: string | undefined;
  readonly endpoint: string | undefined;
  /** True if the application's thread supplies the credentials. */
  readonly hasProvider: boolean;
  /** False once this process has had a server. It then waits for the lease without a time limit, and asks for no takeover. */
  readonly isFirstStart: boolean;
  readonly timeoutMs: number;
}

/** The end of the cause with which a node stops after another machine has taken its bucket. */
export const STANDBY = "This process waits until that server stops";

/** The credentials, or the provider's error message. */
export interface CredentialsMessage {
  readonly credentials: Credentials | string;
}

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
  readonly bucket: BucketAccess;
  /** The memory of a ThreadStatus. */
  readonly status: SharedArrayBuffer;
}

export type ParentMessage = StartMessage | CredentialsMessage | "stop";

export type WorkerMessage =
  | { readonly kind: "ready"; readonly port: number }
  | { readonly kind: "credentials" } // asks for a CredentialsMessage
  | { readonly kind: "error"; readonly text: string } // the node keeps running
  | { readonly kind: "stopped"; readonly cause: string | undefined }; // no cause: the requested stop has succeeded
