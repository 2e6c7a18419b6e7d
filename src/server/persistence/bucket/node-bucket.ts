// A node's bucket from start to stop: takes and renews the lease, restores the directory, and starts the writer.
import { Bucket, ignoreBucketError } from "../../../bucket/bucket.ts";
import { appendFence, findNewestState, type NewestState } from "../../../bucket/history.ts";
import { FENCE } from "../../../bucket/layout.ts";
import { hostOf, Lease } from "../../../bucket/lease.ts";
import { BucketError, type ObjectStore } from "../../../bucket/store.ts";
import { every, monotonicMs, pause, type Timer, waitAtMost } from "../../../io/clock.ts";
import { attempt, pathAndReasonOf, sizeOf } from "../../../io/disk.ts";
import { runBlocking, type SyncSteps } from "../../../io/files/sync-steps.ts";
import { fs } from "../../../io/files/file-system.ts";
import { StartError } from "../../../io/serving/start-error.ts";
import type { AofPart } from "../../../log/aof-manifest.ts";
import type { Field } from "../../../resp/info-fields.ts";
import type { BucketLink } from "../aof/bucket-link.ts";
import { BucketWriter } from "./bucket-writer.ts";
import { downloadAof, readDirectory } from "./directory.ts";
import { Marks } from "./marks.ts";
import type { BucketParts } from "./parts.ts";
import { planStart, type StartPlan } from "./start-plan.ts";
import { isExpectedError, Task } from "./task.ts";

const TICK_MS = 100;
/** The shares of the lease's duration after which it is renewed. A busy server finds a successor's request sooner. */
const RENEWAL_SHARE = { idle: 0.55, busy: 0.25 };
const RENEWAL_RETRY_MS = 200;
/** How long a start or a stop tolerates failed requests. */
const FAILURE_TIMEOUT_MS = 8000;
/** Without the release, the next server only has to wait for the lease's expiry. */
const RELEASE_TIMEOUT_MS = 2000;
const START_POLL_MS = 5;
const BACKUP_MANIFEST_KEY = "manifest.json";
const FIXED_DIRECTIVES = ["appendonly", "dir", "replicaof", "cluster-write-acks"] as const;

export interface BucketOptions {
  readonly store: ObjectStore;
  /** The name of this machine. */
  readonly host: string;
  /** False for a server that has been replaced. It would otherwise ask for the lease again. */
  readonly mayRequestTakeover: boolean;
  /** How long to wait for another server's lease. */
  readonly timeoutMs: number;
  /** Called after each renewal while another server asks for the lease. The owner must stop the node in an orderly way. */
  onTakeoverRequested(host: string): void;
  onError?(text: string): void;
  /** Called for each reply of the store, which shows that a start or a stop has not stalled. */
  onProgress?(): void;
}

/** A server would take the prefix of a backup for an empty one. */
async function refuseBackup(bucket: Bucket): Promise<void> {
  if ((await bucket.get(BACKUP_MANIFEST_KEY, { from: 0, to: 1 })) !== undefined)
    throw new BucketError(
      `${bucket.url} has a ${BACKUP_MANIFEST_KEY}, like a backup: use another prefix, and load a backup with slotmesh restore`,
    );
}

export class NodeBucket implements BucketLink {
  /** Set if the node has ended because another server has taken the lease. */
  lossText: string | undefined;
  readonly #bucket: Bucket;
  readonly #lease: Lease;
  readonly #leaseTask: Task;
  readonly #marks: Marks;
  #writer: BucketWriter | undefined;
  #timer: Timer | undefined;
  #phase: "starting" | "serving" | "released" = "starting";
  #renewedLogEnd = 0;
  #released: Promise<void> | undefined;

  /** Attaches itself to the node, which must not have started. */
  constructor(
    private readonly parts: BucketParts,
    private readonly options: BucketOptions,
  ) {
    const { aof, config, status } = parts;
    for (const name of FIXED_DIRECTIVES) config.fixed.add(name);
    const bucket = (this.#bucket = new Bucket(options.store));
    bucket.onReply = () => options.onProgress?.();
    this.#lease = new Lease(bucket, options.host, config.number("bucket-lease-time"));
    this.#leaseTask = new Task(status.domain, RENEWAL_RETRY_MS, () => this.#writer?.run());
    this.#marks = new Marks(aof.files);
    status.domain.own({ abort: () => this.stop() });
    aof.bucket = this;
  }

  async open(): Promise<void> {
    const { aof, config, log, persistence, status } = this.parts;
    const [bucket, lease] = [this.#bucket, this.#lease];
    await this.#orStartError(async () => {
      const { directory: path } = persistence;
      const directory = status.domain.within(() =>
        readDirectory(aof.files, this.#marks, persistence.path, path),
      );
      const origin = `${this.options.host} ${attempt(path, () => fs.statSync(path).ino)} ${path}`;
      const survey = async (knownEnd: number): Promise<[NewestState, StartPlan]> => {
        const state = await findNewestState(bucket, knownEnd);
        return [state, await planStart(bucket, state, directory)];
      };
      await refuseBackup(bucket);
      await lease.acquire({
        deadWriter: directory.mark?.origin === origin ? directory.mark.writer : undefined,
        requestsTakeover: this.options.mayRequestTakeover && config.flag("bucket-takeover"),
        timeoutMs: this.options.timeoutMs,
        beforeWait: async (current) => {
          await survey(current.logEnd); // a server that cannot start must not interrupt a working one
          log.notice(`Waiting for the server on ${hostOf(current)}, which has the lease of ${bucket.url}`);
        },
      });
      await lease.requireConditionalWrites();
      this.#timer = status.domain.within(() => every(TICK_MS, () => this.#tick()));
      let [state, plan] = await survey(lease.logEnd);
      // The previous writer may still be shipping its last entries.
      while (!(await this.#appendFence(state.end))) [state, plan] = await survey(lease.logEnd);
      this.#renewedLogEnd = lease.logEnd = state.end + FENCE.length;
      let tailFrom = plan.kind === "resume" ? plan.tailFrom : undefined;
      if (plan.kind === "restore") tailFrom = await this.#restore(state, origin);
      const onError = (text: string): void => this.#report(text);
      const own = { bucket, lease, leaseTask: this.#leaseTask, marks: this.#marks, origin, state, tailFrom };
      this.#writer = new BucketWriter({
        ...this.parts,
        ...own,
        wasEmpty: !directory.hasData,
        onError,
        onFenced: () => this.#onLost(),
      });
    });
  }

  /** Resolves to false if another writer has taken the offset. */
  async #appendFence(offset: number): Promise<boolean> {
    await this.#untilLeaseIsValid(); // after a freeze, the fence could stop a server that has started since
    const isOwn = await appendFence(this.#bucket, this.#lease.writer, offset);
    await this.#untilLeaseIsValid(); // the offset may have been free only because a later server has deleted old entries
    return isOwn;
  }

  async #untilLeaseIsValid(): Promise<void> {
    while (!this.#lease.isValid) {
      if (this.#leaseTask.problem !== undefined) throw new BucketError(this.#leaseTask.problem);
      await pause(START_POLL_MS);
      this.#requireRunning();
    }
  }

  /** Returns the size of the new increment. */
  async #restore(state: NewestState, origin: string): Promise<number> {
    const { files } = this.parts.aof;
    const { logEnd, writer } = this.#lease;
    this.parts.log.notice(`Restoring the data from ${this.#bucket.url}`);
    const manifest = await downloadAof(this.#bucket, state, files);
    this.#requireRunning();
    const increment = manifest.increments[0]!;
    const start = { fileOffset: sizeOf(files.pathOf(increment)), logOffset: logEnd };
    const position = { start, fenceOffset: state.end, shippedTo: logEnd, coveredTo: logEnd };
    runBlocking(
      this.#marks.saveSteps({ increment: increment.name, writer, ...position, mayDropTail: false, origin }),
    );
    files.save(manifest);
    return start.fileOffset;
  }

  async begin(): Promise<void> {
    const { aof, status } = this.parts;
    const writer = this.#writer!;
    await this.#orStartError(async () => {
      if (writer.shipper.lacksBase) status.domain.within(() => aof.rewriter.start());
      const outcomeOf = this.requestFinalSync();
      for (let outcome = outcomeOf(); outcome !== true; outcome = outcomeOf()) {
        if (outcome !== false) throw new BucketError(outcome);
        if (writer.shipper.lacksBase && !aof.isRewriting)
          throw new BucketError(`cannot write a snapshot for ${this.#bucket.url}: see the node's log`);
        await pause(START_POLL_MS);
        this.#requireRunning();
      }
      await this.#untilLeaseIsValid(); // after a freeze, the loaded data may be outdated
      this.#phase = "serving";
      status.domain.within(() => writer.serve());
    });
  }

  async #orStartError(work: () => Promise<void>): Promise<void> {
    try {
      await work().catch((error: unknown) => this.#throwUnlessReplaced(error));
      this.#requireRunning();
    } catch (error) {
      this.#requireRunning();
      throw isExpectedError(error) ? new StartError(pathAndReasonOf(error)) : error;
    }
  }

  /** After a freeze, another server may have deleted the history that this start was reading. That is no damage. */
  async #throwUnlessReplaced(error: unknown): Promise<never> {
    this.#requireRunning();
    const hasTakenLease = this.#timer !== undefined;
    if (hasTakenLease && error instanceof BucketError) await this.#untilLeaseIsValid();
    throw error;
  }

  #requireRunning(): void {
    const { status } = this.parts;
    if (status.isStopped || status.domain.hasEnded || this.#phase === "released")
      throw new StartError(
        this.lossText ?? `the server was stopped before it had opened ${this.#bucket.url}`,
      );
  }

  requestSync(): () => boolean {
    const { aof, changes } = this.parts;
    const writer = this.#writer;
    if (writer === undefined) return () => true;
    changes.flush();
    const end = aof.stream.completeEnd;
    writer.shipper.request(end);
    writer.gate.onQueued();
    return () => writer.shipper.shippedTo >= end;
  }

  requestFinalSync(): () => boolean | string {
    let workedAtMs = monotonicMs();
    return () => {
      // A script that was suspended during the last call may have ended since, and its client may have the reply.
      const isShipped = this.parts.status.domain.within(() => this.requestSync());
      // A large entry has a long timeout, so the lease's small requests reveal a silent store much sooner.
      const problem = this.#writer?.logTask.problem ?? this.#leaseTask.problem;
      this.options.onProgress?.(); // each request has its own timeout
      if (problem === undefined) workedAtMs = monotonicMs();
      return isShipped() || (monotonicMs() - workedAtMs > FAILURE_TIMEOUT_MS && problem!);
    };
  }

  release(): Promise<void> {
    return (this.#released ??= this.#release());
  }

  async #release(): Promise<void> {
    const { pauses, status } = this.parts;
    if (status.domain.hasEnded) return;
    const wasServing = this.#phase === "serving";
    this.#phase = "released";
    this.#lease.isReleasing = true;
    status.domain.within(() => {
      this.#timer?.stop();
      pauses.begin("shutdown", "all", Infinity);
      if (wasServing) this.#writer!.markEnd();
    });
    const releasing = this.#leaseTask.ended.then(() => this.#lease.release()).catch(ignoreBucketError);
    await waitAtMost(RELEASE_TIMEOUT_MS, releasing);
  }

  stop(): void {
    this.#timer?.stop();
    this.#bucket.close();
  }

  /** True if a client may have received a reply to a write that the bucket lacks. */
  get hasUnshippedReplies(): boolean {
    return this.#writer?.gate.hasUnshippedReplies === true;
  }

  get infoFields(): readonly Field[] {
    return this.#writer?.infoFields ?? [];
  }

  onIncrement(increment: AofPart, sizeBytes: number): SyncSteps {
    return this.#writer!.onIncrement(increment, sizeBytes);
  }

  onBase(path: string): void {
    this.#writer!.onBase(path);
  }

  onGap(): void {
    if (!this.parts.status.isStopped) this.#writer?.onGap();
  }

  #tick(): void {
    const lease = this.#lease;
    const share = lease.logEnd === this.#renewedLogEnd ? RENEWAL_SHARE.idle : RENEWAL_SHARE.busy;
    if (
      this.#leaseTask.canStart &&
      (lease.ageMs > lease.durationMs * share || this.#leaseTask.problem !== undefined)
    ) {
      this.#renewedLogEnd = lease.logEnd;
      this.#leaseTask.start(lease.renew(), (outcome) => this.#onRenewed(outcome));
    }
    this.#writer?.run();
  }

  #onRenewed(outcome: "renewed" | "recreated" | "lost"): void {
    const { url } = this.#bucket;
    const { rival } = this.#lease;
    if (outcome === "lost") return this.#onLost();
    if (outcome === "recreated") {
      this.#report(
        `the lease in ${url} was deleted: uploading a snapshot, in case other objects are missing too`,
      );
      this.#writer?.refill();
    }
    if (this.#phase !== "serving" || rival === undefined || this.#writer!.logTask.problem !== undefined)
      return;
    this.parts.log.notice(`Handing ${url} over to the server on ${hostOf(rival)}`);
    this.options.onTakeoverRequested(hostOf(rival));
  }

  #onLost(): void {
    if (this.#phase === "released") return;
    this.lossText = `another server has taken over ${this.#bucket.url}, because this one did not renew its lease in time`;
    if (this.#phase === "starting") return this.parts.status.domain.abort(); // the start then rejects
    this.#writer!.markEnd();
    if (this.hasUnshippedReplies)
      this.lossText += `. Its last writes are only in ${this.parts.persistence.directory}`;
    this.parts.status.exitOnDiskError(this.lossText);
  }

  #report(text: string): void {
    this.parts.log.warn(text);
    this.options.onError?.(text);
  }
}
