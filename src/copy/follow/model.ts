// The interface of a replicator, which copies a live source and then applies the source's further writes.
import type { ExpiryShift } from "../clocks.ts";
import type { Deployment } from "../deployment.ts";
import type { KeySink } from "../model.ts";
import type { Selection } from "../selection.ts";
import type { ValueDecoder } from "../source/values.ts";
import type { TargetWriter } from "../target/writer.ts";

export interface FollowOptions {
  readonly source: Deployment;
  readonly decoder: ValueDecoder;
  readonly selection: Selection;
  /** Receives the copied values. It applies `selection` and `shift`, and passes the keys to `writer`. */
  readonly sink: KeySink;
  readonly writer: TargetWriter;
  /** Default: the clocks agree. */
  readonly shift?: ExpiryShift | undefined;
}

export interface Lag {
  /** The part of the source's writes that the target has not acknowledged. 0 if the target has everything. */
  readonly behind: number;
  /** Bytes of the replication stream, or changed keys. */
  readonly unit: "bytes" | "keys";
  /** A counter that grows with the source's writes. It stays constant on an idle source, so PINGs do not count. */
  readonly writes: number;
  /** True if the replicator is not receiving or applying the source's writes, so that `writes` may be too low. */
  readonly isStalled?: boolean;
}

export interface Replicator {
  /** The completed part of the first copy, from 0 to 1. */
  readonly fraction: number;
  /** Resolves when the sink has received the first copy. */
  readonly copied: Promise<void>;
  /** Rejects with an OperatorError when the replicator cannot continue. */
  readonly failure: Promise<never>;
  lag(): Promise<Lag>;
  /** Resolves when the target has all writes that the source acknowledged before the call. */
  catchUp(): Promise<void>;
  /** Closes the connections to the source. The replicator then sends nothing more to the writer. */
  close(): void;
}
