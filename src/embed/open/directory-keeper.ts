// Keeps the lock and the record of a serving node in its directory, whatever other programs delete or replace.
import { closeSync, fstatSync, openSync } from "node:fs";
import { join } from "node:path";
import { every } from "../../io/clock.ts";
import { restoreLock } from "../../io/directory-lock.ts";
import { attempt, exists, pathAndReasonOf, problemOf } from "../../io/disk.ts";
import { fs } from "../../io/files/file-system.ts";
import { ClosedFile } from "../../io/files/tracked-file.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import { recordPathOf } from "../../server/base/opened-directory.ts";
import type { Node } from "../../server/node.ts";
import { hideDirectory } from "./new-directory.ts";
import { AOF_FOLDER, hasRecord, type ServerRecord, writeRecord } from "./record.ts";
import type { ChangeTracker } from "./run-time-changes.ts";

const CHECK_MS = 100;
/**
 * This many changes in a series are written before their replies, and the others at the next check. Otherwise creating
 * many users would take quadratic time.
 */
const MAX_PROMPT_WRITES = 10;

interface KeeperParts {
  readonly node: Node;
  readonly dir: string;
  readonly lockPath: string;
  readonly record: ServerRecord;
  readonly tracker: ChangeTracker;
  /** Called if another process may own the directory. */
  onLockLost(): void;
  onError(text: string): void;
}

export class DirectoryKeeper {
  #inode: number | undefined;
  /** An open descriptor of the directory. */
  #directory: number | undefined;
  #file: ClosedFile | undefined;
  /** True while the record lacks a run-time change. */
  #isOutdated = true;
  #isStopping = false;
  #wasLockMissing = false;
  #reportedError: string | undefined;

  /** Writes the record. Throws DiskError. Call it inside the node's fault domain. */
  constructor(private readonly parts: KeeperParts) {
    const { dir, node, record, tracker } = parts;
    this.#adoptDirectory();
    node.domain.own({ abort: () => this.#closeDirectory() });
    // A server can start on a full disk if only the run-time changes differ.
    const problem = problemOf(() => this.#writeRecord());
    if (problem !== undefined && !hasRecord(dir, record)) throw problem;

    node.layers.persistence.fileCheck.add({
      findChange: () => this.#file?.findChange(),
      restore: () => this.#updateRecord(),
    });
    tracker.onChange = () => (this.#isOutdated = true);
    let promptWrites = 0;
    writeBatch.beforeWrite(() => {
      if (this.#isOutdated && promptWrites++ < MAX_PROMPT_WRITES) this.#updateRecord();
    });
    every(CHECK_MS, () => {
      void this.#checkLock();
      if (this.#isOutdated) this.#updateRecord();
      else promptWrites = 0;
    });
  }

  /** Called before the node saves its data for the last time. */
  async beforeStop(): Promise<void> {
    this.#wasLockMissing = this.#isStopping = true;
    await this.parts.node.domain.within(() => this.#checkLock());
    this.#updateRecord();
  }

  get #currentInode(): number | undefined {
    const { dir } = this.parts;
    return exists(dir) ? fs.statSync(dir, { throwIfNoEntry: false })?.ino : undefined;
  }

  /** Remembers the directory that is at the path now. Windows cannot open one. */
  #adoptDirectory(): void {
    this.#inode = this.#currentInode;
    this.#closeDirectory();
    problemOf(() => (this.#directory = attempt(this.parts.dir, () => openSync(this.parts.dir, "r"))));
  }

  #closeDirectory(): void {
    if (this.#directory !== undefined) closeSync(this.#directory);
    this.#directory = undefined;
  }

  /** A directory that was moved or unmounted still has the data, so the node must not write a second copy. */
  get #mayRecreateDirectory(): boolean {
    const deleted = this.#directory === undefined ? undefined : fstatSync(this.#directory);
    if (deleted?.nlink !== 0) return false;
    // An AOF from before the deletion was moved here, and may be the only copy of a backup. A newer one is a copy that
    // may still be incomplete.
    const aof = join(this.parts.dir, AOF_FOLDER);
    const changedAtMs = exists(aof) ? fs.statSync(aof, { throwIfNoEntry: false })?.ctimeMs : undefined;
    return changedAtMs === undefined || changedAtMs >= deleted.ctimeMs;
  }

  /** Restores a missing lock only at the second check, because a program may still be deleting files. */
  async #checkLock(): Promise<void> {
    const { dir, lockPath, node, onLockLost } = this.parts;
    const [wasMissing, inode] = [this.#wasLockMissing, this.#currentInode];
    const isSameDirectory = inode === this.#inode;
    const isMissing = (this.#wasLockMissing = !exists(lockPath));
    // A test may delete its directory just before it closes the server.
    if (isMissing && !isSameDirectory && (this.#isStopping || !this.#mayRecreateDirectory))
      return onLockLost();
    // Another directory that has the entry is a copy from this node's lifetime, which the node brings up to date.
    if (isMissing ? !wasMissing : isSameDirectory) return;
    const restoring = restoreLock(lockPath).catch(() => false);
    this.#adoptDirectory();
    if (inode === undefined) hideDirectory(dir);
    node.log.warn(`${lockPath} was ${isMissing ? "deleted" : "replaced"} while in use: writing it again`);
    if (!(await restoring)) return onLockLost();
    // A rewrite that has failed without the lock would otherwise wait for its next attempt.
    if (node.aof.state === "waiting" && !node.aof.isRewriting) node.aof.scheduleRewrite();
  }

  #updateRecord(): void {
    if (!exists(this.parts.lockPath)) return;
    const problem = problemOf(() => this.#writeRecord());
    const text = problem && `cannot write ${pathAndReasonOf(problem)}`;
    if (text !== undefined && text !== this.#reportedError) this.parts.onError(text);
    this.#reportedError = text;
  }

  /** Throws DiskError. */
  #writeRecord(): void {
    const { dir, record, tracker } = this.parts;
    writeRecord(dir, { ...record, changes: tracker.changes(this.#isStopping) });
    this.#file = new ClosedFile(recordPathOf(dir));
    this.#isOutdated = false;
  }
}
