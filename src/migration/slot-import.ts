// The target side of an atomic slot migration, as a state machine without I/O. Keys are imported into a
// staging database that clients cannot access. The keys are served only after all of them have arrived and
// this node owns the slots. Any earlier failure discards the imported keys, and the source loses nothing.
//
// The source sends `CLUSTER SYNCSLOTS` requests. MARK asks for a reply once all earlier data has been
// applied. TAKE asks this node to take ownership of the slots.
//
//   snapshot -> streaming -> transferring -> taken
//      '------------'-------------'--------> dropped
//
//   snapshot      the snapshot of the slots is being received
//   streaming     later writes are being applied
//   transferring  the source has paused the slots and sent TAKE
//
// Before the target replies to a MARK, it waits for three things. First, its own replicas must catch up, so
// that a promoted replica has the imported keys, and so must its files. Second, the target and a replica must index
// the keys for search. Third, the masters must vote for the epoch of the ownership transfer. The source pauses the
// slots only after the reply, so none of these waits delays a client.
import { invariant, stepChecks } from "../base/invariant.ts";
import { IndexWait } from "./index-wait.ts";

export type ImportPhase = "snapshot" | "streaming" | "transferring" | "taken" | "dropped" | "cancelled";

export type ImportEvent =
  /** The whole snapshot has been received. */
  | { readonly type: "copied" }
  /** MARK: the source asks for a reply once everything before this request has been applied. */
  | { readonly type: "marked"; readonly mark: number }
  | { readonly type: "takeRequested"; readonly epoch: number }
  /** The replicas have reached the offset of the `waitForReplicas` effect, or the wait has timed out. */
  | { readonly type: "replicasCaughtUp" }
  /** The response to `measureIndexing`. See `IndexWait.poll`. */
  | { readonly type: "indexingMeasured"; readonly work: number }
  /**
   * The cluster state machine's response to `reserve`. `epoch` is undefined if the masters have not voted
   * yet.
   */
  | { readonly type: "reserved"; readonly epoch: number | undefined }
  /**
   * The wait for the replicas timed out, but an in-sync replica lacks the data, or
   * the target's files do not have it yet.
   */
  | { readonly type: "lagging" }
  /**
   * The cluster state machine's response to `take`. `refusal` is undefined if this node now owns the slots.
   */
  | { readonly type: "answered"; readonly refusal: string | undefined }
  /** OUTCOME: the source asks for the result. If the slots have not been taken yet, the import is aborted. */
  | { readonly type: "outcomeRequested" }
  /** An operator cancelled the migration. */
  | { readonly type: "cancelled" }
  /**
   * This node is being flushed, which aborts the import. The source may be flushed next, and if the import
   * continued, the migrating keys could survive both flushes.
   */
  | { readonly type: "flushed" }
  /** This node cannot continue. The source receives the reason. */
  | { readonly type: "failed"; readonly reason: string }
  | { readonly type: "closed"; readonly reason: string }
  | { readonly type: "tick" };

export type ImportEffect =
  /** Send a reply line to the source. `line` has no line ending. */
  | { readonly type: "send"; readonly line: string }
  /** Wait until the replicas have reached the current replication offset. */
  | { readonly type: "waitForReplicas"; readonly withinMs: number }
  /** Find out how many imported keys the search indexes lack. */
  | { readonly type: "measureIndexing" }
  /** Ask the cluster state machine to reserve an epoch for the ownership transfer. */
  | { readonly type: "reserve" }
  /** Ask the cluster state machine to take ownership of the slots. */
  | { readonly type: "take"; readonly epoch: number }
  /** This node owns the slots: start serving the imported keys. */
  | { readonly type: "adopt" }
  /** Send a reply line once the replicas know that this node owns the slots, and then close the connection. */
  | { readonly type: "confirm"; readonly line: string }
  | { readonly type: "discard" }
  | { readonly type: "ended" };

/**
 * How long one wait for this node's replicas may last. The first wait after a MARK uses the longer timeout. A
 * repeated wait uses the shorter timeout. So does the wait after TAKE, because the source has paused the
 * slots by then.
 */
const REPLICA_TIMEOUT_MS = 1000;
const PAUSED_REPLICA_TIMEOUT_MS = 100;
/** The import is aborted if the source sends nothing for this long. */
const TIMEOUT_MS = 10_000;
/** Timeout for the masters' votes. It expires shortly before the source would time out. */
const VOTE_TIMEOUT_MS = 8000;

/** The keepalive while the target waits for its indexes. */
export const INDEXING = "+INDEXING";
export const FLUSHED = "ERR the target was flushed during the migration";

export class SlotImport {
  phase: ImportPhase = "snapshot";
  message = "";
  #receivedAtMs: number;
  #answeredAtMs = 0;
  /** The MARK or TAKE request that is waiting for the replicas. */
  #awaitingReplicas: { readonly mark: number } | { readonly epoch: number } | undefined;
  /** The MARK request that is waiting for the search indexes. */
  #awaitingIndexes: number | undefined;
  readonly #indexWait = new IndexWait();
  /** The MARK request that is waiting for an epoch, and the start of that wait. */
  #awaitingEpoch: { readonly mark: number; readonly sinceMs: number } | undefined;
  /** The epoch in the source's TAKE request. */
  #epoch = 0;
  #effects: ImportEffect[] = [];

  /**
   * @param graceMs TAKE is valid only for this long after the last reply to a MARK. After that time, the
   * source may have reclaimed the slots or been replaced by a failover.
   * @param nowMs monotonic time, here and in all methods
   */
  constructor(
    private readonly graceMs: number,
    nowMs: number,
  ) {
    this.#receivedAtMs = nowMs;
  }

  get isOver(): boolean {
    return this.phase === "taken" || this.phase === "dropped" || this.phase === "cancelled";
  }

  step(event: ImportEvent, nowMs: number): readonly ImportEffect[] {
    this.#effects = [];
    const before = this.phase;
    if (!this.isOver) this.#handle(event, nowMs);
    if (stepChecks.areOn) this.#checkInvariants(before);
    return this.#effects;
  }

  #checkInvariants(before: ImportPhase): void {
    for (const { type } of this.#effects) {
      if (type === "take" || type === "adopt")
        invariant(before === "transferring", "only TAKE transfers slots");
      if (type === "discard") invariant(this.phase !== "taken", "the keys of taken slots are kept");
      if (type === "ended") invariant(this.isOver, "an import ends in a final phase");
    }
  }

  /** Resets the timeout. Called when data arrives from the source. */
  onData(nowMs: number): void {
    this.#receivedAtMs = nowMs;
  }

  #handle(event: ImportEvent, nowMs: number): void {
    switch (event.type) {
      case "copied":
        this.phase = "streaming";
        return;
      case "marked":
        return this.#waitForReplicas({ mark: event.mark }, REPLICA_TIMEOUT_MS);
      case "takeRequested":
        if (this.#rejectIfLate(nowMs)) return;
        this.phase = "transferring";
        this.#epoch = event.epoch;
        return this.#waitForReplicas({ epoch: event.epoch }, PAUSED_REPLICA_TIMEOUT_MS);
      case "replicasCaughtUp":
        return this.#onReplicasCaughtUp(nowMs);
      case "indexingMeasured":
        return this.#onIndexingMeasured(event.work, nowMs);
      case "reserved":
        return this.#onReserved(event.epoch, nowMs);
      case "lagging":
        return this.#keepWaiting(nowMs);
      case "answered":
        return this.#onTakeResult(event.refusal);
      case "outcomeRequested":
        return this.#drop("the source aborted the migration");
      case "cancelled":
        this.#refuse("ERR the migration was cancelled on the target");
        this.phase = "cancelled";
        return;
      case "flushed":
        return this.#refuse(FLUSHED);
      case "failed":
        return this.#refuse(event.reason);
      case "closed":
        return this.#drop(event.reason);
      case "tick":
        if (nowMs - this.#receivedAtMs > TIMEOUT_MS) this.#timeOut();
        else if (this.#awaitingIndexes !== undefined) this.#effects.push({ type: "measureIndexing" });
        else if (this.#awaitingEpoch !== undefined) this.#effects.push({ type: "reserve" });
        return;
      default:
        event satisfies never;
    }
  }

  #timeOut(): void {
    // The source sends nothing while it waits for the reply.
    if (this.#awaitingReplicas === undefined) this.#drop("timed out waiting for data from the source");
    else this.#refuse("NOREPLICAS too few replicas of the target have confirmed the imported keys");
  }

  #waitForReplicas(awaited: { readonly mark: number } | { readonly epoch: number }, withinMs: number): void {
    this.#awaitingReplicas = awaited;
    this.#effects.push({ type: "waitForReplicas", withinMs });
  }

  #onReplicasCaughtUp(nowMs: number): void {
    const awaited = this.#awaitingReplicas;
    this.#awaitingReplicas = undefined;
    if (awaited === undefined) return;
    if ("epoch" in awaited) {
      if (!this.#rejectIfLate(nowMs)) this.#effects.push({ type: "take", epoch: awaited.epoch });
      return;
    }
    this.#awaitingIndexes = awaited.mark;
    this.#effects.push({ type: "measureIndexing" });
  }

  #onIndexingMeasured(work: number, nowMs: number): void {
    const mark = this.#awaitingIndexes;
    if (mark === undefined) return;
    if (this.#indexWait.poll(work, nowMs)) {
      this.#receivedAtMs = nowMs; // the source has nothing to send until it gets the reply
      this.#effects.push({ type: "send", line: INDEXING });
      return;
    }
    this.#awaitingIndexes = undefined;
    this.#awaitingEpoch = { mark, sinceMs: nowMs };
    this.#effects.push({ type: "reserve" });
  }

  #onReserved(epoch: number | undefined, nowMs: number): void {
    const waiting = this.#awaitingEpoch;
    if (waiting === undefined) return;
    if (epoch === undefined) {
      if (nowMs - waiting.sinceMs > VOTE_TIMEOUT_MS)
        this.#refuse("ERR too few masters voted for the slot migration");
      return;
    }
    this.#awaitingEpoch = undefined;
    this.#answeredAtMs = nowMs;
    this.#effects.push({ type: "send", line: `:${waiting.mark} ${epoch}` });
  }

  /**
   * Keeps waiting for the replicas, and sends the source an empty line as a keepalive. The source deletes its
   * keys after the transfer, so keys that the replicas lack would be lost if this node failed.
   */
  #keepWaiting(nowMs: number): void {
    const awaited = this.#awaitingReplicas;
    if (awaited === undefined || ("epoch" in awaited && this.#rejectIfLate(nowMs))) return;
    this.#effects.push(
      { type: "send", line: "" },
      { type: "waitForReplicas", withinMs: PAUSED_REPLICA_TIMEOUT_MS },
    );
  }

  #rejectIfLate(nowMs: number): boolean {
    const isLate = nowMs - this.#answeredAtMs > this.graceMs;
    if (isLate) this.#refuse("ERR the ownership transfer request arrived too late");
    return isLate;
  }

  #onTakeResult(refusal: string | undefined): void {
    if (refusal === undefined) {
      this.phase = "taken";
      this.#effects.push({ type: "adopt" }, { type: "confirm", line: `+TAKEN ${this.#epoch}` });
    } else if (refusal === "EPOCH") {
      this.phase = "streaming"; // the epoch is stale: the next MARK reserves a new epoch
      this.#effects.push({ type: "send", line: "-EPOCH" });
    } else this.#refuse(refusal);
  }

  #refuse(reason: string): void {
    this.#effects.push({ type: "send", line: `-${reason.replaceAll(/[\r\n]/g, " ")}` });
    this.#drop(reason);
  }

  #drop(reason: string): void {
    this.phase = "dropped";
    this.message = reason;
    this.#effects.push({ type: "discard" }, { type: "ended" });
  }
}
