// A node that has the lease and has fenced its predecessors. It ships the AOF, and admits writes only as long as the
// bucket can keep up with them.
import { fromUnicode } from "../../../base/byte-text.ts";
import { type Bucket, ignoreBucketError } from "../../../bucket/bucket.ts";
import { appendFence, type NewestState } from "../../../bucket/history.ts";
import { FENCE } from "../../../bucket/layout.ts";
import type { Lease } from "../../../bucket/lease.ts";
import { monotonicMs, nowMs } from "../../../io/clock.ts";
import { InputFile, problemOf } from "../../../io/disk.ts";
import { runBlocking, type SyncSteps } from "../../../io/files/sync-steps.ts";
import type { AofPart } from "../../../log/aof-manifest.ts";
import type { Field } from "../../../resp/info-fields.ts";
import { BaseFile } from "./base-file.ts";
import type { Mark, Marks } from "./marks.ts";
import type { BucketParts } from "./parts.ts";
import { ReplyGate } from "./reply-gate.ts";
import { FULL_ENTRY_BYTES, Shipper } from "./shipper.ts";
import { SnapshotUploads } from "./snapshot-uploads.ts";
import { Task } from "./task.ts";

/** Writes wait while this many bytes are in no entry. The entry on its way can be as large again. */
const MAX_UNSEALED_BYTES = 4 * FULL_ENTRY_BYTES;
/** Writes stop at this share of the lease's duration, so that none has run when the lease becomes invalid. */
const WRITABLE_SHARE = 0.85;
const LOG_RETRY_MS = 500;
const CLEANUP_RETRY_MS = 10_000;
/** Each attempt costs an AOF rewrite. */
const UPLOAD_RETRY_MS = 60_000;
/** A lag above this is reported, even if no request has failed. */
const REPORTED_LAG_MS = 5000;

interface WriterParts extends BucketParts {
  readonly bucket: Bucket;
  readonly lease: Lease;
  readonly leaseTask: Task;
  readonly marks: Marks;
  readonly origin: string;
  /** The state before this writer's fence. */
  readonly state: NewestState;
  /** The offset in the last increment from which the log continues. Undefined if it continues with a snapshot. */
  readonly tailFrom: number | undefined;
  /** True if the directory had no data of its own at the start. */
  readonly wasEmpty: boolean;
  onError(text: string): void;
  onFenced(): void;
}

export class BucketWriter {
  readonly shipper: Shipper;
  readonly gate: ReplyGate;
  readonly logTask: Task;
  readonly #uploadTask: Task;
  readonly #cleanupTask: Task;
  readonly #uploads: SnapshotUploads;
  /** The last increments of this run. A rewrite may fail before the manifest lists the second. */
  #increments: readonly { name: string; fileOffset: number; streamOffset: number; second: number }[] = [];
  /** Without this writer's mark, the next start would take its entries for those of another server. */
  #hasMark = false;
  #isServing = false;
  #markFailedAtMs = Infinity;
  #status: "ok" | "err" | "refusing" = "ok";

  constructor(private readonly parts: WriterParts) {
    const { aof, bucket, changes, clients, conditions, config, lease, state } = parts;
    const { stream } = aof;
    const { writer } = lease;
    const run = (): void => this.run();
    const task = (retryMs: number): Task => new Task(parts.status.domain, retryMs, run);
    this.logTask = task(LOG_RETRY_MS);
    const uploadTask = (this.#uploadTask = task(UPLOAD_RETRY_MS));
    const cleanupTask = (this.#cleanupTask = task(CLEANUP_RETRY_MS));
    const onShipped = (kind: "writes" | "reset"): void => this.#onShipped(kind);
    const shipper = (this.shipper = new Shipper(
      { bucket, changes, onFenced: parts.onFenced, onShipped, stream, task: this.logTask, writer },
      state.end + FENCE.length,
    ));
    const retentionMs = config.number("bucket-retention") * 1000;
    const requestRewrite = (): void => this.requestRewrite();
    this.#uploads = new SnapshotUploads(
      { bucket, cleanupTask, requestRewrite, retentionMs, shipper, uploadTask, writer },
      state,
    );
    const [replies, holdsReplies] = [parts.replyBarrier.acks, config.flag("bucket-hold-replies")];
    this.gate = new ReplyGate({
      changes,
      clients,
      conditions,
      holdsReplies,
      lease,
      replies,
      run,
      shipper,
      stream,
    });
  }

  /** Call once the bucket has the loaded data. Throws DiskError. */
  serve(): void {
    this.#isServing = true;
    this.parts.clients.setAckCondition(this.gate);
    this.#updateMark();
  }

  requestRewrite(): void {
    const { aof } = this.parts;
    if (!aof.isRewriting) aof.rewriter.isScheduled = true;
  }

  /** See `BucketLink`. */
  onIncrement(increment: AofPart, fileOffset: number): SyncSteps {
    const { aof, tailFrom } = this.parts;
    aof.stream.endBatch(); // the checksum belongs to the previous increment
    if (this.#increments.length === 0 && tailFrom !== undefined)
      this.shipper.resume(readFrom(aof.files.pathOf(increment), tailFrom));
    const listed = this.#increments.filter(
      ({ name }) => name === this.#listedName && name !== increment.name,
    );
    const second = Math.floor(nowMs() / 1000);
    this.#increments = [
      ...listed,
      { name: increment.name, fileOffset, streamOffset: aof.stream.end, second },
    ];
    this.shipper.onIncrement();
    return this.#saveSteps(this.#markOf(increment.name));
  }

  onBase(path: string): void {
    const { streamOffset, second } = this.#increments.at(-1)!;
    const problem = problemOf(() => this.#uploads.onBase(new BaseFile(path, streamOffset, second)));
    if (problem !== undefined) this.parts.onError(`cannot upload ${path}: ${problem.reason}`);
  }

  onGap(): void {
    this.shipper.onGap();
    this.#uploads.dropWaiting();
  }

  run(): void {
    if (!this.#hasMark) return;
    if (this.#isServing) this.gate.update();
    this.shipper.run();
    if (!this.#isServing) return;
    if (monotonicMs() - this.#markFailedAtMs > LOG_RETRY_MS) this.tryMark();
    this.#uploads.run();
    this.#admitWrites();
  }

  /** A mark that cannot be updated stays true, and only makes the next start more careful. */
  tryMark(mayDropTail?: boolean): void {
    const problem = problemOf(() => this.#updateMark(mayDropTail));
    this.#markFailedAtMs = problem === undefined ? Infinity : monotonicMs();
  }

  /** The next start may discard writes that no client has seen, such as those of a process that was frozen. */
  markEnd(): void {
    const { aof, config } = this.parts;
    const hasTail = this.shipper.shippedTo < aof.stream.end;
    this.tryMark(hasTail && (config.flag("bucket-hold-replies") || !this.gate.hasUnshippedReplies));
  }

  /** Call if the bucket may have been emptied. The fence identifies the history at the next start. */
  refill(): void {
    const { bucket, lease, state } = this.parts;
    void appendFence(bucket, lease.writer, state.end).catch(ignoreBucketError);
    this.parts.aof.rewriter.isScheduled = true; // a running rewrite may have uploaded its base already
  }

  get infoFields(): readonly Field[] {
    const { bucket } = this.parts;
    return [
      ["bucket_status", this.#status === "ok" ? "ok" : "err"],
      ["bucket_refuses_writes", this.#status === "refusing" ? 1 : 0],
      ["bucket_lag_ms", Math.round(this.shipper.lagMs)],
      ["bucket_unshipped_bytes", this.shipper.unshippedBytes],
      ["bucket_requests", bucket.requestCount],
      ["bucket_last_error", fromUnicode(this.#problem ?? "")],
    ];
  }

  get #listedName(): string | undefined {
    return this.parts.aof.files.manifest.increments.at(-1)?.name;
  }

  /** Throws DiskError. */
  #updateMark(mayDropTail?: boolean): void {
    this.parts.aof.writer.finishSwitch(); // or this save would drop the mark of the next increment
    runBlocking(this.#saveSteps(this.#markOf(this.#listedName, mayDropTail)));
  }

  *#saveSteps(mark: Mark | undefined): SyncSteps {
    if (mark === undefined) return;
    yield* this.parts.marks.saveSteps(mark);
    this.#hasMark = true;
  }

  #markOf(
    name: string | undefined,
    mayDropTail = this.#isServing ? this.parts.config.flag("bucket-hold-replies") : this.parts.wasEmpty,
  ): Mark | undefined {
    const { lease, origin, state } = this.parts;
    const { shipper } = this;
    const increment = this.#increments.find((each) => each.name === name);
    if (increment === undefined) return undefined;
    const logOffset = shipper.logOffsetOf(increment.streamOffset);
    return {
      increment: increment.name,
      start: logOffset === undefined ? undefined : { fileOffset: increment.fileOffset, logOffset },
      writer: lease.writer,
      fenceOffset: state.end,
      shippedTo: shipper.logEnd,
      coveredTo: shipper.maxLogEnd,
      mayDropTail,
      origin,
    };
  }

  #onShipped(kind: "writes" | "reset"): void {
    const { aof, lease } = this.parts;
    lease.logEnd = this.shipper.logEnd;
    if (kind === "writes") this.#uploads.entryCount++;
    else this.tryMark();
    aof.onSynced();
  }

  get #problem(): string | undefined {
    const { bucket, leaseTask } = this.parts;
    const slowness = this.shipper.lagMs > REPORTED_LAG_MS ? `${bucket.url} is slow` : undefined;
    return (
      this.logTask.problem ??
      leaseTask.problem ??
      slowness ??
      this.#uploadTask.problem ??
      this.#cleanupTask.problem
    );
  }

  /** Postpones writes while the bucket is late, and refuses them if its requests also fail. */
  #admitWrites(): void {
    const { conditions, lease, leaseTask, pauses } = this.parts;
    const { shipper, logTask } = this;
    const isLeaseLate = lease.ageMs > lease.durationMs * WRITABLE_SHARE;
    const isFull = shipper.unsealedBytes >= MAX_UNSEALED_BYTES;
    const isLogLate = isFull || shipper.lagMs > lease.durationMs || conditions.areKeysUnavailable.value;
    const refusal =
      (isLeaseLate ? leaseTask.problem : undefined) ?? (isLogLate ? logTask.problem : undefined);
    if (refusal !== undefined) this.gate.abandon(refusal);
    if (refusal !== undefined || !conditions.areKeysUnavailable.value) conditions.bucketError.value = refusal;
    // A pause would also postpone PUBLISH and scripts without flags for the whole outage.
    const mustPause = refusal === undefined && (isLeaseLate || isFull);
    if (!mustPause) pauses.end("bucket");
    else if (!pauses.has("bucket")) pauses.begin("bucket", "write", Infinity);
    this.#reportStatus();
  }

  #reportStatus(): void {
    const { bucket, conditions, log, onError } = this.parts;
    const problem = conditions.bucketError.value ?? this.#problem;
    const status =
      conditions.bucketError.value !== undefined ? "refusing" : problem === undefined ? "ok" : "err";
    if (status === this.#status) return;
    const isRecovering = this.#status === "refusing";
    this.#status = status;
    if (status === "ok") return log.notice(`${bucket.url} works again`);
    if (isRecovering) return; // the remaining lag is no new error
    const lag = `The lag is ${(this.shipper.lagMs / 1000).toFixed(1)} s`;
    onError(
      `${problem}. ${lag}${status === "refusing" ? ", and writes are refused until the bucket works again" : ""}`,
    );
  }
}

/** Throws DiskError. */
function readFrom(path: string, from: number): Uint8Array {
  using file = new InputFile(path);
  return file.readAt(from, file.sizeBytes - from);
}
