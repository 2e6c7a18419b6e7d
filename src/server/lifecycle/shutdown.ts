// Orderly shutdown: by SHUTDOWN, by a signal, or by the program that embeds the node. SHUTDOWN and signals hold writes and
// wait for keys that MIGRATE is moving, which would be in two places otherwise, and for replicas that lag, so that a failover
// loses nothing. Then the final snapshot is saved. If that fails the node goes on: its data is nowhere else. A script that has
// written is waited for first, as long as it takes: what it has changed so far is half of something.
import type { ShutdownRequest } from "../../commands/administration.ts";
import { every, nowMs, soon, type Timer } from "../../io/clock.ts";
import type { Node } from "../node.ts";
import { ShutdownFailover } from "./shutdown-failover.ts";

/** As operators and tools know it from Redis. */
const SHUTDOWN_ERROR = "Errors trying to SHUTDOWN. Check logs.";
const SAVING = "Saving the final RDB snapshot before exiting.";
/** How long nothing runs any more until the process is gone. */
const FINAL_PAUSE_MS = 60_000;
/** Longer than any save takes. */
const SAVE_PAUSE_MS = 86_400_000;
/** So many keys are saved in some milliseconds, while everything waits. */
const MAX_BLOCKING_SAVE_KEYS = 10_000;
const POLL_INTERVAL_MS = 10;

/** What `shutdown-on-sigterm` and `shutdown-on-sigint` ask for. */
export function signalRequest(node: Node, signal: "SIGTERM" | "SIGINT"): ShutdownRequest {
  const words = node.config.value(signal === "SIGTERM" ? "shutdown-on-sigterm" : "shutdown-on-sigint");
  const save = words.includes("save") ? true : words.includes("nosave") ? false : undefined;
  return { save, now: words.includes("now"), force: words.includes("force") };
}

/** Told why the node goes on; undefined = it ends. */
type ShutdownCallback = (refusal: string | undefined) => void;

interface Wait {
  readonly timer: Timer;
  /** When it is over at the latest. */
  readonly untilMs: number;
  readonly callbacks: ShutdownCallback[];
  readonly failover?: ShutdownFailover;
}

export class Shutdown {
  #wait: Wait | undefined;

  constructor(private readonly node: Node) {}

  /**
   * Ends the node once replicas have what was written, or `shutdown-timeout` is over.
   * @param callback called once, before this returns if there is nothing to wait for; whoever asks while the end is
   * under way is answered with the others
   */
  request(request: ShutdownRequest, callback: ShutdownCallback): void {
    const { scripting } = this.node;
    const isNoSave = request.save === false;
    // While a script holds the end that a signal asked for, SHUTDOWN NOSAVE is the way out.
    if (this.#wait !== undefined && !(scripting.hasPartialWrites && isNoSave))
      return void this.#wait.callbacks.push(callback);
    const callbacks = [...(this.#wait?.callbacks ?? []), callback];
    this.stop();
    if (!this.#awaitsScript(request, callbacks)) this.#awaitFailover(request, callbacks);
  }

  /** Returns true if a suspended script has written. The shutdown then starts over when the script has ended. */
  #awaitsScript(request: ShutdownRequest, callbacks: ShutdownCallback[]): boolean {
    const { scripting } = this.node;
    if (request.save === false || !scripting.hasPartialWrites) return false;
    const hasEnded = (): boolean => !scripting.hasPartialWrites;
    this.#await({ untilMs: Infinity, callbacks }, hasEnded, () => this.#awaitFailover(request, callbacks));
    return true;
  }

  /** Looks until it is so and then goes on; whoever asks meanwhile is among the answers. */
  #await(wait: Omit<Wait, "timer">, isDone: () => boolean, proceed: () => void): void {
    const timer = every(POLL_INTERVAL_MS, () => {
      if (!isDone()) return;
      this.stop();
      proceed();
    });
    this.#wait = { ...wait, timer };
  }

  /** A replica takes over from a master before it ends, where that is wanted. */
  #awaitFailover(request: ShutdownRequest, callbacks: ShutdownCallback[]): void {
    const { node } = this;
    const untilMs = nowMs() + node.config.number("shutdown-timeout") * 1000;
    const failover = request.now ? undefined : ShutdownFailover.begin(node);
    if (failover === undefined) return this.#awaitReplicas(request, callbacks, untilMs);
    const isOver = (): boolean => failover.isOver || nowMs() >= untilMs;
    this.#await({ untilMs, callbacks, failover }, isOver, () =>
      this.#awaitReplicas(request, callbacks, untilMs),
    );
  }

  #awaitReplicas(request: ShutdownRequest, callbacks: ShutdownCallback[], untilMs: number): void {
    const { node } = this;
    node.frame.flushLog();
    // Nothing is added to the stream to hurry them: a replica that ends at the same time shall have all of it.
    let offset: number | undefined;
    const lagging = (): number => node.replication.master.countLagging((offset ??= node.replication.offset));
    const { inFlight } = node.migration;
    const isReady = (): boolean => nowMs() >= untilMs || (inFlight.isEmpty && lagging() === 0);
    if (request.now || isReady()) return this.#saveAndExit(request, callbacks);
    const awaited = inFlight.isEmpty ? "replicas" : "in-flight MIGRATE transfers";
    node.log.write("notice", `Waiting for ${awaited} before shutting down.`);
    node.pauses.begin("shutdown", "write", untilMs);
    this.#await({ untilMs, callbacks }, isReady, () => {
      if (!inFlight.isEmpty)
        node.log.write(
          "warning",
          "MIGRATE transfers did not finish within shutdown-timeout: their keys may exist on both this node and the target.",
        );
      const count = lagging();
      if (count > 0)
        node.log.write(
          "warning",
          `Lagging replicas after shutdown-timeout: ${count}. They may miss the latest writes.`,
        );
      this.#saveAndExit(request, callbacks);
    });
  }

  /** Many keys are saved as BGSAVE does it, with everybody held: whoever insists on the end is heard meanwhile. */
  #saveAndExit(request: ShutdownRequest, callbacks: ShutdownCallback[]): void {
    if (this.#awaitsScript(request, callbacks)) return; // it may have started to write while replicas were awaited
    const { changes, isLoading, keys, log, pauses, persistence } = this.node;
    if (!this.#mustSave(request) || isLoading || keys.total() <= MAX_BLOCKING_SAVE_KEYS)
      return this.#exit(request, callbacks);
    const untilMs = nowMs() + SAVE_PAUSE_MS;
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
    return save ?? this.node.persistence.hasSavePoints;
  }

  /** The node is about to end: it waits for others, or saves. */
  get isInProgress(): boolean {
    return this.#wait !== undefined;
  }

  /** How long others are waited for at the most; undefined = no end is under way. */
  get remainingMs(): number | undefined {
    return this.#wait === undefined ? undefined : Math.max(0, this.#wait.untilMs - nowMs());
  }

  /** Whether there was an end to call off. */
  abort(): boolean {
    if (this.#wait === undefined) return false;
    this.node.log.write("warning", "Shutdown manually aborted.");
    this.#cancel(SHUTDOWN_ERROR, this.#wait.callbacks);
    return true;
  }

  /**
   * Makes the node ready for its end at once: from here on no request runs, so that all that was answered is in the file.
   * @returns why the node must not end, for whoever asked; undefined = it may.
   */
  prepare(request: ShutdownRequest): string | undefined {
    const { node } = this;
    node.frame.run(() => node.slotDeletions.finish());
    node.frame.flushLog();
    node.persistence.abandon();
    const isSaved = node.scripting.hasPartialWrites ? this.#saveDuringScript(request) : this.#save(request);
    if (!isSaved && !request.force) return SHUTDOWN_ERROR;
    node.pauses.begin("shutdown", "all", nowMs() + FINAL_PAUSE_MS);
    node.log.write("warning", "slotmesh is now ready to exit, bye bye...");
    return undefined;
  }

  /** Returns false if the AOF or the final snapshot could not be written. */
  #save(request: ShutdownRequest): boolean {
    const { aof, isLoading, log, persistence } = this.node;
    if (!aof.finish() && !request.force) return false;
    // What is half loaded would replace what is whole.
    if (!this.#mustSave(request) || isLoading) return true;
    log.write("notice", SAVING);
    if (persistence.save(false)) return true;
    log.write("warning", `Error trying to save the DB${request.force ? ". Exit anyway" : ", can't exit"}.`);
    return false;
  }

  /** As `#save`, but writes no snapshot: it would contain a part of the script's writes. */
  #saveDuringScript(request: ShutdownRequest): boolean {
    const { aof, log } = this.node;
    if (aof.state === "on") return aof.finish();
    if (aof.state === "off" && !this.#mustSave(request)) return true;
    log.write("warning", "Cannot save a snapshot: a script has written and is still running.");
    return false;
  }

  stop(): void {
    this.#wait?.timer.stop();
    this.#wait?.failover?.end();
    this.#wait = undefined;
  }

  #exit(request: ShutdownRequest, callbacks: readonly ShutdownCallback[]): void {
    const refusal = this.prepare(request);
    if (refusal !== undefined) return this.#cancel(refusal, callbacks);
    this.stop();
    for (const callback of callbacks) callback(undefined);
    soon(() => this.node.onShutdown());
  }

  #cancel(refusal: string, callbacks: readonly ShutdownCallback[]): void {
    this.stop();
    this.node.pauses.end("shutdown");
    for (const callback of callbacks) callback(refusal);
  }
}
