// This thread's part in serving one directory. Each round tries the directory's lock. The owner runs the node until
// it stops. Every other participant verifies the owner's server, and then waits until the lock is released.
import { basename, join } from "node:path";
import { tryQuery } from "../../client/command-link.ts";
import { readInfo } from "../../client/info.ts";
import { RespClient } from "../../client/resp-client.ts";
import { processMs } from "../../io/clock.ts";
import {
  addMember,
  hasMembers,
  lockDirectory,
  makeLockFolder,
  type OwnedLock,
  removeExitedMembers,
  type TakenLock,
} from "../../io/directory-lock.ts";
import { exists } from "../../io/disk.ts";
import { findDisplacedProcess, type OwnEntry } from "../../io/lock-entry.ts";
import { withAddressSpaceAdvice } from "../../io/process.ts";
import { randomFraction, randomHex } from "../../io/random.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { backoff } from "../../io/time/polling.ts";
import { startTimeout } from "../../io/time/real-time.ts";
import { directoryInUse, lockFolderOf, SHARED_PURPOSE } from "../../server/base/opened-directory.ts";
import { rethrowWithPath } from "../start-errors.ts";
import { LOCK_LOST, STANDBY } from "./messages.ts";
import { requireSameSettings, type Settings } from "./options.ts";
import { AOF_FOLDER, readRecord, type ServerRecord, targetOf, tryReadRecord, urlOf } from "./record.ts";
import { type NodeThread, startThread } from "./thread.ts";

const PASSWORD_BYTES = 24;
/** The longest random delay before a round, by the number of recent failures. It separates simultaneous candidates. */
const roundDelayMs = backoff(30, 2, 5000);
/** A round that lasts this long resets the number of failures. */
const STABLE_MS = 10_000;
const probeDelayMs = backoff(20, 1.1, 500);

export interface ParticipantListener {
  onCrash(error: Error, port: number): void;
  onError(error: Error): void;
}

export class Participant {
  /** Resolves when the server first answers. Rejects with a StartError, after which the participant is closed. */
  readonly opened: Promise<ServerRecord>;
  /** The reason why the server is unavailable, if it is known. */
  problem: string | undefined;
  /** Set once `opened` has resolved. */
  #record: ServerRecord | undefined;
  #resolveOpened!: (record: ServerRecord) => void;
  /** Rejects the pending call of `openServer` or `close`, while the rounds continue. */
  #abandonWait!: (error: Error) => void;
  /** Shows other processes that the directory is open, so that the next server keeps the run-time changes. */
  #member: OwnEntry | undefined;
  /** Defined while this thread owns the lock. */
  #owned: { readonly lock: OwnedLock; readonly thread: NodeThread } | undefined;
  #failures = 0;
  #isClosed = false;
  /** Ends the current wait, or stops the node. */
  #interrupt: () => void = () => {};
  readonly #deadlineMs: number;
  readonly #finished: Promise<void>;

  constructor(
    private readonly settings: Settings,
    private readonly listener: ParticipantListener,
  ) {
    this.#deadlineMs = processMs() + settings.timeoutMs;
    const answered = new Promise<ServerRecord>(
      (...settle) => ([this.#resolveOpened, this.#abandonWait] = settle),
    );
    this.#finished = this.#run();
    this.opened = Promise.race([answered, this.#finished.then(() => answered)]);
  }

  /** Resolves when the lock is released. Rejects if this thread's node could not sync its files, or has stalled. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#member?.release();
    this.#interrupt();
    return new Promise((resolve, reject) => {
      this.#abandonWait = reject;
      if (this.#record === undefined && this.problem !== undefined) resolve(); // the start has stalled
      this.#finished.then(resolve, reject);
    });
  }

  /** Like `close`, for a process that is exiting. */
  onExit(): void {
    this.#member?.release();
    if (this.#owned?.thread.stopAtExit() === true) this.#owned.lock.release();
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      const startedAtMs = processMs();
      try {
        await this.#runRound().catch(rethrowWithPath);
      } catch (error) {
        if (this.#record === undefined || (this.#isClosed && !(error instanceof StartError))) throw error;
        this.#onFailure(error as Error);
      }
      if (processMs() - startedAtMs > STABLE_MS) this.#failures = 0;
      await this.#sleep(randomFraction() * roundDelayMs(this.#failures));
    }
  }

  async #runRound(): Promise<void> {
    const { dir } = this.settings;
    // The application must not continue with an empty server, for example after its volume was unmounted.
    if (this.#record !== undefined && !exists(join(dir, AOF_FOLDER)))
      throw new StartError(`the data in ${dir} was deleted or moved: put it back, or restart this process`);
    await this.#awaitRestoredLock();
    if (this.#isClosed) return;
    const lock = await lockDirectory(lockFolderOf(dir), SHARED_PURPOSE);
    if (lock.kind === "owned") await this.#serve(lock).finally(lock.release);
    else await this.#standBy(lock).finally(lock.stopWatching);
  }

  /** If the files were just deleted or replaced, a running server has the only copy of the data, and writes them again. */
  async #awaitRestoredLock(): Promise<void> {
    const folder = lockFolderOf(this.settings.dir);
    for (let probes = 0; !this.#isClosed; probes++) {
      makeLockFolder(folder);
      const processId = await findDisplacedProcess(folder, SHARED_PURPOSE);
      if (processId === undefined) return;
      this.#checkDeadline(processId);
      await this.#sleep(probeDelayMs(probes));
    }
  }

  async #serve(lock: OwnedLock): Promise<void> {
    const { dir, config, timeoutMs } = this.settings;
    const isTakeover = this.#record !== undefined || (await hasMembers(lockFolderOf(dir)));
    if (this.#isClosed) return;
    const changes = isTakeover ? tryReadRecord(dir)?.changes : undefined;
    const known = this.#record ?? readRecord(dir);
    const password = known?.password ?? randomHex(PASSWORD_BYTES);
    const port = this.settings.port ?? known?.port;
    const { path: lockPath, wasAbandonedHere } = lock;
    const followsKill = isTakeover && lock.hasStaleEntries;
    let servedPort: number | undefined;
    const { credentials, endpoint, region } = this.settings.s3;
    const isFirstStart = this.#record === undefined;
    const bucket = { endpoint, region, hasProvider: credentials !== undefined, isFirstStart, timeoutMs };
    const thread = startThread(
      { dir, config, password, changes, port, lockPath, wasAbandonedHere, followsKill, bucket },
      timeoutMs,
      {
        onReady: (readyPort) => {
          servedPort = readyPort;
          // Not earlier: an owner on another machine looks stale too, until the node has its file lock.
          lock.removeStaleEntries();
          this.#onAvailable({ port: readyPort, password, config });
        },
        onError: (text) => this.listener.onError(new Error(text)),
        credentials,
        onStall: (stalledMs) => this.#onStall(stalledMs),
      },
    );
    this.#interrupt = thread.stop;
    this.#owned = { lock, thread };
    const cause = await thread.exited;
    this.#owned = undefined;
    if (cause === undefined) return;
    if (cause.endsWith(STANDBY) && this.#record !== undefined) return this.#onFailure(new Error(cause));
    if (servedPort === undefined) throw new StartError(withAddressSpaceAdvice(cause));
    if (this.#isClosed && cause === LOCK_LOST) return; // a test may delete its directory just before it closes the server
    if (this.#isClosed) throw new Error(cause);
    this.#failures++;
    this.listener.onCrash(new Error(cause), servedPort);
  }

  async #standBy(owner: TakenLock): Promise<void> {
    const { dir } = this.settings;
    if (owner.purpose !== SHARED_PURPOSE || owner.isInOtherNetwork) throw directoryInUse(dir, owner);
    const watch = { isReleased: false };
    void owner.released.then(() => (watch.isReleased = true));
    for (let probes = 0; !watch.isReleased && !this.#isClosed; probes++) {
      const record = await probe(dir, owner);
      if (record !== undefined) {
        this.#onAvailable(record);
        return await this.#waitFor(owner.isWatched ? owner.released : this.#untilDisconnected(record));
      }
      this.#checkDeadline(owner.processId);
      await this.#sleep(probeDelayMs(probes));
    }
  }

  /** Throws a StartError if `openServer` has waited too long for the server of that process. */
  #checkDeadline(processId: number): void {
    const { dir, timeoutMs } = this.settings;
    if (this.#record === undefined && processMs() > this.#deadlineMs)
      throw new StartError(
        `process ${processId} has ${dir} open, but its server has not answered for ${timeoutMs / 1000} s: ` +
          "resume or restart that process, or raise timeoutMs if it is loading much data or running a long script",
      );
  }

  /** Throws a StartError if a process with other options has started the server. */
  #onAvailable(record: ServerRecord): void {
    if (this.#record !== undefined && urlOf(record) !== urlOf(this.#record))
      throw new StartError(`another process has given ${this.settings.dir} a new URL: restart this process`);
    requireSameSettings(this.settings, record);
    this.problem = undefined;
    if (this.#record === undefined) void this.#join().then(() => this.#resolveOpened(record));
    this.#record = record;
  }

  /** Ignores errors: a process may use the server without being able to write to the directory. */
  async #join(): Promise<void> {
    const folder = lockFolderOf(this.settings.dir);
    this.#member = await removeExitedMembers(folder)
      .then(() => addMember(folder))
      .catch(() => undefined);
    if (this.#isClosed) this.#member?.release();
  }

  /** Watches an owner whose socket is out of reach, as under systemd's PrivateTmp. */
  #untilDisconnected(record: ServerRecord): Promise<void> {
    return new Promise((resolve) => {
      const client = new RespClient(targetOf(record), {
        read: (reader) => reader.next(),
        connectTimeoutMs: STABLE_MS,
        connected: () => client.unref(),
        closed: () => resolve(),
      });
      void this.#finished.finally(() => client.close()).catch(() => {});
    });
  }

  #onStall(stalledMs: number): void {
    const error = new StartError(
      `the server of ${this.settings.dir} has made no progress for ${stalledMs / 1000} s: check its disk, or raise timeoutMs`,
    );
    if (this.#record !== undefined && !this.#isClosed) return this.#onFailure(error);
    this.problem = error.message;
    this.#abandonWait(error);
  }

  #onFailure(error: Error): void {
    this.#failures++;
    if (error.message !== this.problem && !this.#isClosed) this.listener.onError(error);
    this.problem = error.message;
  }

  async #sleep(delayMs: number): Promise<void> {
    const { promise: elapsed, resolve: wake } = Promise.withResolvers<void>();
    const timeout = startTimeout(wake, delayMs);
    timeout.unref();
    await this.#waitFor(elapsed);
    timeout.cancel();
  }

  /** Waits for the event, or until `close`. */
  #waitFor(event: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isClosed) resolve();
      this.#interrupt = resolve;
      void event.then(resolve);
    });
  }
}

/**
 * Resolves to the record if the lock's owner answers at its URL. The password does not identify the server, because a
 * clone of the volume, mounted at the same path, has the same URL.
 */
async function probe(dir: string, owner: TakenLock): Promise<ServerRecord | undefined> {
  const record = tryReadRecord(dir); // the owner repairs a damaged file
  const info = record && (await tryQuery(targetOf(record), (link) => readInfo(link, "server")));
  // Read the file again: the owner may have updated it just before it began to answer.
  return info?.get("directory_lock") === basename(owner.path) ? tryReadRecord(dir) : undefined;
}
