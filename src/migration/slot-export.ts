// The source side of an atomic slot migration, as a state machine without I/O. It decides which `CLUSTER
// SYNCSLOTS` requests to send to the target and handles the replies. The server owns the connection, the keys
// and the clock. The server also passes in results from the cluster state machine (src/cluster), which tracks
// slot ownership and epochs.
//
// The requests:
//
//   BEGIN    starts the migration
//   MARK     asks the target to reply once it has applied everything sent so far
//   TAKE     asks the target to take ownership of the slots
//   OUTCOME  asks the target whether it took ownership
//
// The target needs a new configEpoch to take the slots. It reserves one through a vote of the masters, and
// includes that epoch in its reply to MARK. The source sends the epoch back in TAKE.
//
// The phases:
//
//   connecting -> starting -> snapshot -> streaming -> pausing -> transferring -> done
//                                          ^------ epoch is stale ------'  |
//                                              done or failed <- unconfirmed (no reply)
//
//   starting      BEGIN was sent
//   snapshot      a snapshot of the slots is being sent
//   streaming     later writes are being streamed; MARK requests measure the target's lag
//   pausing       requests for the slots are being paused, so that the target can catch up completely
//   transferring  TAKE was sent; the slots remain paused
//   unconfirmed   the outcome of TAKE is unknown
//
// After TAKE, only the target knows whether it took ownership. If TAKE gets no reply, the source repeats an
// OUTCOME request until the target replies or the cluster state shows the result.
import { invariant, stepChecks } from "../base/invariant.ts";
import type { TransferStatus } from "../cluster/requests/ownership-transfer.ts";
import { INDEXING } from "./slot-import.ts";

export type ExportPhase =
  | "connecting"
  | "starting"
  | "snapshot"
  | "streaming"
  | "pausing"
  | "transferring"
  | "unconfirmed"
  | "done"
  | "failed"
  | "cancelled";

export type ExportEvent =
  | { readonly type: "connected" }
  | { readonly type: "closed"; readonly reason: string }
  /**
   * A reply line from the target, without the line ending.
   * @param lagBytes bytes written to the target since the request that this line answers
   */
  | { readonly type: "answered"; readonly line: string; readonly lagBytes: number }
  /** The whole snapshot has been written to the connection. */
  | { readonly type: "copied" }
  /** Every replica that may be promoted has received the `announce` effect. */
  | { readonly type: "announced" }
  /** The cluster state machine has paused the slots. */
  | { readonly type: "held" }
  /**
   * The cluster state machine has reclaimed the slots, as requested by a `release` effect with `isInDoubt`
   * set.
   */
  | { readonly type: "released" }
  /**
   * A periodic timer event. `fate` is the cluster state's view of the paused slots. For example, "given"
   * means that another node owns the slots, and "abandoned" means that the target was forgotten.
   */
  | { readonly type: "tick"; readonly fate: TransferStatus }
  /** The migration has failed or was cancelled. */
  | { readonly type: "stop"; readonly as: "failed" | "cancelled"; readonly reason: string };

export type ExportEffect =
  | { readonly type: "connect" }
  | { readonly type: "disconnect" }
  /** Send a `CLUSTER SYNCSLOTS` request, after all data that is already queued. */
  | { readonly type: "send"; readonly words: readonly (string | number)[] }
  /** Take the snapshot now. Send its keys, then stream all later writes to the slots. */
  | { readonly type: "copy" }
  /**
   * Inform this node's replicas that the target may soon own the slots. If a replica is promoted later, it
   * then knows that it must ask the target for the outcome.
   */
  | { readonly type: "announce" }
  /** Pause the slots. `epoch` is the epoch that the target reserved for them. */
  | { readonly type: "hold"; readonly epoch: number }
  /**
   * Resume serving the slots. `isInDoubt` is true if the target may already own the slots. This node must
   * then reclaim the slots with a new epoch, which needs the votes of other masters and a writable disk. A
   * `released` event reports that the reclaim succeeded.
   */
  | { readonly type: "release"; readonly isInDoubt: boolean }
  /**
   * Assign the slots to the target, which took them with configEpoch `epoch`. A slot is not reassigned if
   * another node has claimed it with a higher epoch. The server must send a `tick` immediately afterwards.
   */
  | { readonly type: "give"; readonly epoch: number }
  | { readonly type: "ended" };

/**
 * The slots are paused once the target lags by at most this many bytes. The target can apply this amount in a
 * few milliseconds. The limit doubles with each second of the streaming phase.
 */
const MAX_LAG_BYTES = 65_536;
/** The migration fails if the target neither replies nor reads data for this long. */
const TIMEOUT_MS = 10_000;
/** After TAKE, reconnect and ask for the outcome if the target has not replied for this long. */
const TAKE_TIMEOUT_MS = 1000;
const RETRY_MS = 100;

/**
 * Returns an explanation if the error shows that the peer (a redis-server) does not support atomic slot
 * migration. Returns undefined for other errors.
 * @param reason the peer's error reply, without the leading "-"
 */
export function unsupportedPeerMessage(reason: string, end: "Source" | "Target"): string | undefined {
  if (!reason.startsWith("ERR unknown subcommand")) return undefined;
  const what = end === "Source" ? "export" : "import";
  return `${end} node does not support atomic slot migration and cannot ${what} the slots; migrate them key by key with redis-cli --cluster reshard`;
}

export const ACCESS_DENIED =
  "set masteruser and masterauth on both nodes to a user with the rules ~* +cluster|syncslots";

/** Adds the remedy to an error in which the peer denies access. */
export function explainDenial(reason: string): string {
  const isDenial = /NOAUTH|NOPERM|WRONGPASS|unauthenticated|masterauth failed/.test(reason);
  return isDenial && !reason.includes(ACCESS_DENIED) ? `${reason} (${ACCESS_DENIED})` : reason;
}

export class SlotExport {
  /** Why the migration failed or was cancelled; empty on success. */
  message = "";
  /** How long the slots were paused, in milliseconds. */
  pauseMs = 0;
  #pausedAtMs = 0;
  #receivedAtMs: number;
  #streamingStartedAtMs = 0;
  #marks = 0;
  /** The epoch that the target reserved for these slots. */
  #epoch = 0;
  /** True if a connection is open or being established. */
  #hasLink = true;
  #hasStalled = false;
  #nowMs = 0;
  #effects: ExportEffect[] = [];

  /**
   * @param id migration ID, 40 hex digits
   * @param source this node's ID
   * @param ranges first and last slot of each range, flattened as in the request
   * @param nowMs monotonic time, here and in all methods
   * @param phase "unconfirmed" if the slots were paused when this node or its former master stopped, so their
   * owner is unknown
   */
  constructor(
    private readonly id: string,
    private readonly source: string,
    private readonly ranges: readonly number[],
    nowMs: number,
    public phase: ExportPhase = "connecting",
  ) {
    this.#receivedAtMs = nowMs;
    if (phase === "unconfirmed") this.#pausedAtMs = nowMs;
  }

  get isOver(): boolean {
    return this.phase === "done" || this.phase === "failed" || this.phase === "cancelled";
  }

  /**
   * True if the migration can still be cancelled. Cancelling is impossible once the target may own the slots.
   */
  get canStop(): boolean {
    return !this.isOver && !this.#isInDoubt;
  }

  /** True if the target may already own the slots. */
  get #isInDoubt(): boolean {
    return this.phase === "transferring" || this.phase === "unconfirmed";
  }

  /**
   * Resets the timeout. Called when the connection accepts more data. The target cannot reply until it has
   * read the snapshot or the writes that precede a MARK, so progress on that data shows that the target is
   * alive.
   */
  onProgress(nowMs: number): void {
    if (this.phase === "snapshot" || this.phase === "streaming") this.#receivedAtMs = nowMs;
  }

  /**
   * Restarts the timeout of TAKE after a stall of this process, in which a target in the same process could not
   * reply. This happens only once, so that a slow source still notices a silent target.
   */
  onStall(nowMs: number): void {
    if (this.phase !== "transferring" || this.#hasStalled) return;
    this.#hasStalled = true;
    this.#receivedAtMs = nowMs;
  }

  begin(): readonly ExportEffect[] {
    return [{ type: "connect" }];
  }

  step(event: ExportEvent, nowMs: number): readonly ExportEffect[] {
    this.#nowMs = nowMs;
    this.#effects = [];
    const wasInDoubt = this.#isInDoubt;
    if (!this.isOver) this.#handle(event);
    if (stepChecks.areOn) this.#checkInvariants(event, wasInDoubt);
    return this.#effects;
  }

  #checkInvariants(event: ExportEvent, wasInDoubt: boolean): void {
    const isOutcome = event.type === "answered" || event.type === "released";
    const isSettled = isOutcome || (event.type === "tick" && ["given", "notOwner"].includes(event.fate));
    if (wasInDoubt && !this.#isInDoubt) invariant(isSettled, "no timeout decides an ownership transfer");
    for (const effect of this.#effects) {
      if (effect.type === "hold") invariant(this.phase === "pausing", "the slots are paused before TAKE");
      if (effect.type === "ended") invariant(this.isOver, "an export ends in a final phase");
    }
  }

  #handle(event: ExportEvent): void {
    switch (event.type) {
      case "connected":
        this.#receivedAtMs = this.#nowMs;
        if (this.phase === "unconfirmed") return this.#send("OUTCOME", this.id, this.source, ...this.ranges);
        this.phase = "starting";
        return this.#send("BEGIN", this.id, this.source, ...this.ranges);
      case "closed":
        if (this.#isInDoubt) this.#onLinkLost();
        else this.#fail(event.reason);
        return;
      case "answered":
        this.#receivedAtMs = this.#nowMs;
        return this.#onReply(event.line, event.lagBytes);
      case "copied":
        this.phase = "streaming";
        return this.#emit({ type: "announce" });
      case "announced":
        this.#streamingStartedAtMs = this.#nowMs;
        return this.#mark();
      case "held":
        this.phase = "transferring";
        return this.#send("TAKE", this.#epoch);
      case "released":
        return this.#fail("the target failed before it confirmed ownership of the slots");
      case "tick":
        return this.#tick(event.fate);
      case "stop":
        if (this.canStop) this.#end(event.as, event.reason);
        return;
      default:
        event satisfies never;
    }
  }

  #onReply(line: string, lagBytes: number): void {
    if (line === "") return; // keepalive
    const epoch = /^\+TAKEN (\d+)$/.exec(line)?.[1];
    if (epoch !== undefined) return this.#emit({ type: "give", epoch: Number(epoch) });
    if (this.phase === "unconfirmed") {
      // OUTCOME has two definite replies: TAKEN, handled above, and NEVER, which means that the target did
      // not take the slots. Other replies, such as LOADING, are ignored. If the slots now belong to neither
      // this node nor the target, this node learns the owner from the cluster bus.
      if (line === "+NEVER")
        this.#fail("the connection to the target was lost before the target took ownership of the slots");
      return;
    }
    if (line === "-EPOCH" && this.phase === "transferring") return this.#resume();
    if (line.startsWith("-")) return this.#onErrorReply(line.slice(1));
    switch (this.phase) {
      case "starting":
        this.phase = "snapshot";
        return this.#emit({ type: "copy" });
      case "streaming": {
        // The first wait for the target's indexes must not raise the tolerated lag, which lengthens the pause.
        if (line === INDEXING && this.#marks === 1) this.#streamingStartedAtMs = this.#nowMs;
        const [mark, reserved] = line.split(" ");
        if (mark !== `:${this.#marks}`) return;
        this.#epoch = Number(reserved);
        const seconds = (this.#nowMs - this.#streamingStartedAtMs) / 1000;
        if (lagBytes <= MAX_LAG_BYTES * 2 ** Math.min(seconds, 20)) return this.#pauseSlots();
        return this.#mark();
      }
      default:
        return;
    }
  }

  /** Handles an error reply: the target has not taken the slots and will not take them. */
  #onErrorReply(reason: string): void {
    const foreign = this.phase === "starting" ? unsupportedPeerMessage(reason, "Target") : undefined;
    this.#fail(foreign ?? `Target replied: ${explainDenial(reason)}`);
  }

  #tick(fate: TransferStatus): void {
    const silentMs = this.#nowMs - this.#receivedAtMs;
    if (!this.#isInDoubt) {
      const isAnnouncing = this.phase === "streaming" && this.#marks === 0;
      if (silentMs > TIMEOUT_MS)
        this.#fail(
          `timed out waiting for ${isAnnouncing ? "the replicas of the source" : "the target to reply"}`,
        );
      return;
    }
    if (fate === "given") return this.#end("done", "");
    if (fate === "notOwner") return this.#end("failed", "this node is no longer a master");
    if (fate === "replaced" || fate === "abandoned") return this.#emit({ type: "release", isInDoubt: true });
    if (this.#hasLink && silentMs > TAKE_TIMEOUT_MS) {
      this.#onLinkLost();
      this.#emit({ type: "disconnect" });
    } else if (!this.#hasLink && silentMs >= RETRY_MS) {
      this.#hasLink = true;
      this.#receivedAtMs = this.#nowMs;
      this.#emit({ type: "connect" });
    }
  }

  /** Handles a lost or unresponsive connection after TAKE. A later tick reconnects to ask for the outcome. */
  #onLinkLost(): void {
    this.#hasLink = false;
    this.#receivedAtMs = this.#nowMs;
    this.phase = "unconfirmed";
  }

  #mark(): void {
    this.#send("MARK", ++this.#marks);
  }

  #pauseSlots(): void {
    this.#pausedAtMs = this.#nowMs;
    this.phase = "pausing";
    this.#emit({ type: "hold", epoch: this.#epoch });
  }

  /**
   * Handles a TAKE that the target rejected because the reserved epoch is stale: the target has taken other
   * slots in the meantime. Resumes serving the slots and sends another MARK, so that the target reserves a
   * new epoch.
   */
  #resume(): void {
    this.phase = "streaming";
    this.#emit({ type: "release", isInDoubt: false });
    this.#mark();
  }

  #fail(reason: string): void {
    this.#end("failed", reason);
  }

  #end(as: "done" | "failed" | "cancelled", message: string): void {
    const { phase } = this;
    if (this.#pausedAtMs > 0) this.pauseMs = Math.round(this.#nowMs - this.#pausedAtMs);
    this.phase = as;
    this.message = message;
    // The release has no effect if the cluster state machine has already transferred or reclaimed the slots.
    if (as !== "done" && (phase === "pausing" || phase === "transferring" || phase === "unconfirmed"))
      this.#emit({ type: "release", isInDoubt: false });
    this.#emit({ type: "disconnect" });
    this.#emit({ type: "ended" });
  }

  #send(...words: (string | number)[]): void {
    this.#emit({ type: "send", words });
  }

  #emit(effect: ExportEffect): void {
    this.#effects.push(effect);
  }
}
