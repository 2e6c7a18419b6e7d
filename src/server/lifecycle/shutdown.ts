// Orderly shutdown, requested by SHUTDOWN, a signal or the embedding program. The steps are:
// 1. Wait without a time limit for a script that has written, because its writes are incomplete.
// 2. Fail over to a replica, if configured.
// 3. A replica leaves the in-sync list, so that its master's writes do not pause when it exits.
// 4. Pause writes and wait for MIGRATE transfers (their keys would exist twice) and for lagging replicas.
// 5. Wait until the bucket has all writes.
// 6. Save the final snapshot. If that fails, the node keeps running, because it has the only copy.
import { lists, ownRecord } from "../../cluster/failover/in-sync/records.ts";
import { isSuspectedOrFailed } from "../../cluster/node.ts";
import type { ShutdownRequest } from "../../commands/administration.ts";
import { every, soon, steadyMs, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import type { Config } from "../../config/config.ts";
import type { Keys } from "../../engine/keys.ts";
import { Emitter } from "../base/emitter.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { FileCheck } from "../persistence/file-check.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { Changes } from "../writes/changes.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { Pauses } from "../writes/pauses.ts";
import { type FailoverParts, ShutdownFailover } from "./shutdown-failover.ts";

/** Redis's texts, which tools match. */
const SHUTDOWN_ERROR = "Errors trying to SHUTDOWN. Check logs.";
const SAVING = "Saving the final RDB snapshot before exiting.";
/** Requests are paused for this long while the process exits. */
const FINAL_PAUSE_MS = 60_000;
/** Longer than any save takes. */
const SAVE_PAUSE_MS = 86_400_000;
/** Up to this many keys, the final save blocks the node. It takes some milliseconds. */
const MAX_BLOCKING_SAVE_KEYS = 10_000;
const POLL_INTERVAL_MS = 10;
/** How long a replica waits for its removal from the in-sync list. */
const UNLISTING_MS = 1000;

export function signalRequest(config: Config, signal: "SIGTERM" | "SIGINT"): ShutdownRequest {
  const words = config.value(signal === "SIGTERM" ? "shutdown-on-sigterm" : "shutdown-on-sigint");
  const save = words.includes("save") ? true : words.includes("nosave") ? false : undefined;
  return {
    save,
    now: words.includes("now"),
    force: words.includes("force"),
    safe: words.includes("safe"),
    failover: words.includes("failover"),
  };
}

/** Receives the reason why the shutdown failed, or undefined if the node exits. */
type ShutdownCallback = (error: string | undefined) => void;

interface Wait {
  readonly timer: Timer;
  readonly untilMs: number;
  readonly callbacks: ShutdownCallback[];
  readonly failover?: ShutdownFailover;
}

interface ShutdownParts extends FailoverParts {
  readonly keys: Keys;
  readonly changes: Changes;
  readonly conditions: Conditions;
  readonly frame: ExecutionFrame;
  readonly pauses: Pauses;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
  readonly fileCheck: FileCheck;
  readonly keysInFlight: { readonly isEmpty: boolean };
  readonly slotDeletions: { finish(): void };
}

export class Shutdown {
  /** Emitted when the data is saved and the node should be stopped. */
  readonly finished = new Emitter();
  /** True once `prepare` has succeeded, which makes the following stop a clean shutdown. */
  isPrepared = false;
  #wait: Wait | undefined;

  constructor(private readonly parts: ShutdownParts) {}

  /**
   * Starts a shutdown, or joins the one in progress.
   * @param callback called once; synchronously if there is nothing to wait for
   */
  request(request: ShutdownRequest, callback: ShutdownCallback): void {
    const { scripting } = this.parts;
    const isNoSave = request.save === false;
    // SHUTDOWN NOSAVE overrides a shutdown that waits for a script.
    if (this.#wait !== undefined && !(scripting.hasPartialWrites && isNoSave)) {
      this.#wait.callbacks.push(callback);
      return;
    }
    const callbacks = [...(this.#wait?.callbacks ?? []), callback];
    this.stop();
    if (!this.#awaitsScript(request, callbacks)) this.#awaitFailover(request, callbacks);
  }

  /** Returns true if a suspended script has written. The shutdown restarts when the script has finished. */
  #awaitsScript(request: ShutdownRequest, callbacks: ShutdownCallback[]): boolean {
    const { scripting } = this.parts;
    if (request.save === false || !scripting.hasPartialWrites) return false;
    const hasEnded = (): boolean => !scripting.hasPartialWrites;
    this.#await({ untilMs: Infinity, callbacks }, hasEnded, () => this.#awaitFailover(request, callbacks));
    return true;
  }

  /** Polls until `isDone` returns true, and then calls `proceed`. */
  #await(wait: Omit<Wait, "timer">, isDone: () => boolean, proceed: () => void): void {
    const timer = every(POLL_INTERVAL_MS, () => {
      if (!isDone()) return;
      this.stop();
      proceed();
    });
    this.#wait = { ...wait, timer };
  }

  #awaitFailover(request: ShutdownRequest, callbacks: ShutdownCallback[]): void {
    const { parts } = this;
    const untilMs = steadyMs() + parts.config.number("shutdown-timeout") * 1000;
    const failsOver =
      request.failover === true || (!request.now && parts.config.flag("auto-failover-on-shutdown"));
    const failover = failsOver ? ShutdownFailover.begin(parts) : undefined;
    if (failover === undefined) return this.#awaitUnlisting(request, callbacks, untilMs);
    const isOver = (): boolean => failover.isOver || steadyMs() >= untilMs;
    this.#await({ untilMs, callbacks, failover }, isOver, () =>
      this.#awaitUnlisting(request, callbacks, untilMs),
    );
  }

  #awaitUnlisting(request: ShutdownRequest, callbacks: ShutdownCallback[], untilMs: number): void {
    const proceed = (): void => this.#awaitReplicas(request, callbacks, untilMs);
    if (request.now || request.isTeardown === true || !this.#canBeUnlisted) return proceed();
    this.parts.log.write("notice", "Leaving the in-sync list before shutting down.");
    this.parts.replication.replica.setStopping(true);
    const endAtMs = Math.min(untilMs, steadyMs() + UNLISTING_MS);
    this.#await(
      { untilMs: endAtMs, callbacks },
      () => !this.#canBeUnlisted || steadyMs() >= endAtMs,
      proceed,
    );
  }

  /** True if this node is a listed replica that its master can remove from the list. */
  get #canBeUnlisted(): boolean {
    const state = this.parts.cluster?.state;
    if (state === undefined) return false;
    const [master, record] = [state.masterOf(state.myself), ownRecord(state)];
    // A master that has just failed over has no replication link yet, so the bus link counts.
    if (master?.linkUp !== true || isSuspectedOrFailed(master)) return false;
    return lists(record, state.myself.id) && record!.list.length - 1 > state.options.writeAcks;
  }

  #awaitReplicas(request: ShutdownRequest, callbacks: ShutdownCallback[], untilMs: number): void {
    const { parts } = this;
    if (request.safe === true && !request.force && (parts.cluster?.state.myself.slotCount ?? 0) > 0) {
      parts.log.warn("Safe shutdown refused: this master still owns slots. Fail over or drain it first.");
      return this.#cancel(SHUTDOWN_ERROR, callbacks);
    }
    parts.frame.flushLog();
    // Do not add REPLCONF GETACK to the stream: a replica that shuts down at the same time must have all of
    // it.
    let offset: number | undefined;
    const lagging = (): number =>
      parts.replication.master.countLagging((offset ??= parts.replication.offset));
    const inFlight = parts.keysInFlight;
    const isReady = (): boolean => steadyMs() >= untilMs || (inFlight.isEmpty && lagging() === 0);
    if (request.now || isReady()) return this.#awaitBucket(request, callbacks);
    const awaited = inFlight.isEmpty ? "replicas" : "in-flight MIGRATE transfers";
    parts.log.write("notice", `Waiting for ${awaited} before shutting down.`);
    parts.pauses.begin("shutdown", "write", untilMs);
    this.#await({ untilMs, callbacks }, isReady, () => {
      if (!inFlight.isEmpty)
        parts.log.warn(
          "MIGRATE transfers did not finish within shutdown-timeout: their keys may exist on both this node and the target.",
        );
      const count = lagging();
      if (count > 0)
        parts.log.warn(`Lagging replicas after shutdown-timeout: ${count}. They may miss the latest writes.`);
      this.#awaitBucket(request, callbacks);
    });
  }

  #awaitBucket(request: ShutdownRequest, callbacks: ShutdownCallback[]): void {
    const { aof, conditions, log, pauses } = this.parts;
    if (aof.bucket === undefined || conditions.isLoading) return this.#saveAndExit(request, callbacks);
    if (this.#awaitsScript(request, callbacks)) return;
    const untilMs = steadyMs() + SAVE_PAUSE_MS;
    pauses.begin("shutdown", "write", untilMs);
    const outcomeOf = aof.bucket.requestFinalSync();
    const proceed = (): void => {
      const outcome = outcomeOf();
      if (outcome !== true)
        log.warn(
          `The bucket lacks the last writes${request.force ? ". Exit anyway" : ", can't exit without SHUTDOWN FORCE"}: ${outcome}`,
        );
      if (outcome === true || request.force) this.#saveAndExit(request, callbacks);
      else this.#cancel(SHUTDOWN_ERROR, callbacks);
    };
    this.#await({ untilMs, callbacks }, () => outcomeOf() !== false, proceed);
  }

  /** Saves a large data set in the background with all clients paused, so that a second signal is handled. */
  #saveAndExit(request: ShutdownRequest, callbacks: ShutdownCallback[]): void {
    // A script may have started to write during the wait for replicas.
    if (this.#awaitsScript(request, callbacks)) return;
    const { changes, conditions, fileCheck, keys, log, pauses, persistence } = this.parts;
    if (request.isTeardown !== true) fileCheck.checkAll();
    if (!this.#mustSave(request) || conditions.isLoading || keys.databases.total() <= MAX_BLOCKING_SAVE_KEYS)
      return this.#exit(request, callbacks);
    const untilMs = steadyMs() + SAVE_PAUSE_MS;
    pauses.begin("shutdown", "all", untilMs);
    persistence.abandon();
    log.write("notice", SAVING);
    const beforeMs = persistence.savedAtClockMs;
    persistence.saveInBackground(true);
    this.#await(
      { untilMs, callbacks },
      () => !persistence.isSaving,
      () => {
        const isSaved = persistence.savedAtClockMs !== beforeMs && changes.sinceSave === 0;
        this.#exit(isSaved ? { ...request, save: false } : request, callbacks);
      },
    );
  }

  #mustSave({ save }: ShutdownRequest): boolean {
    return save ?? this.parts.persistence.hasSavePoints;
  }

  get isInProgress(): boolean {
    return this.#wait !== undefined;
  }

  /** Undefined if no shutdown is in progress. */
  get remainingMs(): number | undefined {
    return this.#wait === undefined ? undefined : Math.max(0, this.#wait.untilMs - steadyMs());
  }

  /** Returns false if no shutdown was in progress. */
  abort(): boolean {
    if (this.#wait === undefined) return false;
    this.parts.log.warn("Shutdown manually aborted.");
    this.#cancel(SHUTDOWN_ERROR, this.#wait.callbacks);
    return true;
  }

  /**
   * Saves the data synchronously and pauses all requests, so that the files contain every acknowledged write.
   * @returns the error reply if the node must keep running
   */
  prepare(request: ShutdownRequest): string | undefined {
    const { parts } = this;
    parts.frame.run(() => parts.slotDeletions.finish());
    parts.frame.flushLog();
    parts.fileCheck.finish();
    parts.persistence.abandon();
    const isSaved = parts.scripting.hasPartialWrites ? this.#saveDuringScript(request) : this.#save(request);
    if (!isSaved && !request.force) return SHUTDOWN_ERROR;
    parts.pauses.begin("shutdown", "all", steadyMs() + FINAL_PAUSE_MS);
    this.isPrepared = true;
    parts.cluster?.bus.feed({ type: "shutdown" });
    parts.log.warn("slotmesh is now ready to exit, bye bye...");
    return undefined;
  }

  /** Returns false if the AOF or the final snapshot could not be written. */
  #save(request: ShutdownRequest): boolean {
    const { aof, conditions, log, persistence } = this.parts;
    if (!aof.finish() && !request.force) return false;
    // A data set that is not loaded, or only partly, must not replace the complete file.
    if (!this.#mustSave(request) || conditions.isLoading || !persistence.hasLoaded) return true;
    log.write("notice", SAVING);
    if (persistence.save(false)) return true;
    log.warn(`Error trying to save the DB${request.force ? ". Exit anyway" : ", can't exit"}.`);
    return false;
  }

  /** Like `#save`, but writes no snapshot, which would contain a part of the script's writes. */
  #saveDuringScript(request: ShutdownRequest): boolean {
    const { aof, log } = this.parts;
    if (aof.state === "on") return aof.finish();
    if (aof.state === "off" && !this.#mustSave(request)) return true;
    log.warn("Cannot save a snapshot: a script has written and is still running.");
    return false;
  }

  stop(): void {
    this.#wait?.timer.stop();
    this.#wait?.failover?.end();
    this.#wait = undefined;
  }

  #exit(request: ShutdownRequest, callbacks: readonly ShutdownCallback[]): void {
    const error = this.prepare(request);
    if (error !== undefined) return this.#cancel(error, callbacks);
    this.stop();
    for (const callback of callbacks) callback(undefined);
    const finish = contained(() => this.finished.emit());
    const { bucket } = this.parts.aof;
    if (bucket === undefined) soon(finish);
    else void bucket.release().then(finish);
  }

  #cancel(error: string, callbacks: readonly ShutdownCallback[]): void {
    this.stop();
    this.parts.pauses.end("shutdown");
    this.parts.replication.replica.setStopping(false);
    for (const callback of callbacks) callback(error);
  }
}
