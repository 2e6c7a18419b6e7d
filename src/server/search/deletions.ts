// Deletes the documents of an index: for FT.DROPINDEX DD, and when a TEMPORARY index expires. The documents are found
// by a scan of its database, so the index need not be complete, or exist any longer.
import { EVENT_DEL, SLOT_COUNT } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { hasSlot } from "../../base/slot-bitmap.ts";
import { keyMatcher } from "../../engine/search/key-patterns.ts";
import type { Visibility } from "../../engine/search/model.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { DocumentReader } from "../../search/documents/reader.ts";
import type { Cron } from "../base/cron.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import type { Changes } from "../writes/changes.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { KeyFeed, KeyListener } from "../writes/key-feed.ts";
import type { Pauses } from "../writes/pauses.ts";
import { scanKeys, type Keyspace } from "./key-scan.ts";

const STEP_KEYS = 128;
/** A step also ends after this much `DocumentReader.work`. */
const STEP_WORK = 128 * 1024;
/** The most documents that are deleted at once, and the most keys that may be written during a deletion in steps. */
const MAX_LISTED_KEYS = 100_000;

interface DeletionsParts extends Keyspace {
  readonly changes: Changes;
  readonly cron: Cron;
  readonly feed: KeyFeed;
  readonly frame: ExecutionFrame;
  readonly keysInFlight: { readonly isEmpty: boolean };
  readonly pauses: Pauses;
  readonly scripting: { readonly busy: ReplyError | undefined };
  readonly snapshots: Snapshots;
}

/** Lists the visible documents of an index in steps. */
class DocumentScan {
  isDone = false;
  readonly reader: DocumentReader;
  readonly #isPermitted: (key: string) => boolean;
  /** Undefined after the last call of `scanKeys`. */
  #cursor: bigint | undefined = 0n;
  #unread: string[] = [];

  constructor(
    private readonly keyspace: Keyspace,
    definition: IndexDefinition,
    private readonly visibility: Visibility,
    readonly database: number,
  ) {
    this.reader = new DocumentReader(keyspace.memory, definition, database);
    this.#isPermitted = keyMatcher(visibility.keyPatterns);
  }

  /** Throws OUT_OF_MEMORY. */
  next(): string[] {
    if (this.#unread.length === 0) {
      const { names, cursor, nextSlot } = scanKeys(this.keyspace, this.#cursor!, STEP_KEYS, this.database);
      this.#unread = [...names];
      this.#cursor = nextSlot === SLOT_COUNT ? undefined : cursor;
    }
    const documents: string[] = [];
    for (
      const maxWork = this.reader.work + STEP_WORK;
      this.#unread.length > 0 && this.reader.work < maxWork;
    ) {
      const key = this.#unread.pop()!;
      if (this.#isDocument(key)) documents.push(key);
    }
    this.isDone = this.#cursor === undefined && this.#unread.length === 0;
    return documents;
  }

  covers(key: string): boolean {
    return this.reader.covers(key) && this.#isPermitted(key);
  }

  #isDocument(key: string): boolean {
    const { slots } = this.visibility;
    if (!this.covers(key)) return false;
    if (slots !== undefined && !hasSlot(slots, this.keyspace.keys.slotOf(bytesOf(key)))) return false;
    const { kind } = this.reader.read(key);
    if (kind === "outOfMemory") throw OUT_OF_MEMORY;
    return kind === "document";
  }
}

interface Job {
  readonly scan: DocumentScan;
  /** The keys that were written after the start. They stay, because they may belong to a new index. */
  readonly written: Set<string>;
  error?: ReplyError;
  readonly done: (error: ReplyError | undefined) => void;
}

const interrupted = (cause: string): ReplyError =>
  new ReplyError(`ERR the index's documents were not all deleted: ${cause}`);

export class DocumentDeletions implements KeyListener {
  readonly #jobs = new Set<Job>();
  #isDeleting = false;

  constructor(private readonly parts: DeletionsParts) {
    parts.feed.add(this);
    parts.keys.pinned.isDeletingDocuments = (database) => this.#jobsIn(database).length > 0;
  }

  get isActive(): boolean {
    return this.#jobs.size > 0;
  }

  get hasWatchedKeys(): boolean {
    return this.isActive;
  }

  /** Returns all documents for `delete`, or undefined if there are too many or if a MIGRATE is running. */
  list(
    definition: IndexDefinition,
    visibility: Visibility,
    mustStop: () => boolean,
    database = 0,
  ): string[] | undefined {
    if (!this.parts.keysInFlight.isEmpty) return undefined;
    const scan = new DocumentScan(this.parts, definition, visibility, database);
    const documents = scan.next();
    while (!scan.isDone) {
      if (documents.length > MAX_LISTED_KEYS || mustStop()) return undefined;
      documents.push(...scan.next());
    }
    return documents;
  }

  /** Deletes keys, and propagates a DEL for each. Throws OUT_OF_MEMORY. */
  delete(documents: readonly string[], database = 0): void {
    const { changes, keys, memory, snapshots } = this.parts;
    const { database: selected, slot } = memory;
    this.#isDeleting = true;
    try {
      for (const key of documents.map(bytesOf)) {
        memory.database = database;
        snapshots.prepare(key, true);
        memory.database = database;
        memory.slot = keys.slotOf(key);
        if (!keys.delete(key)) continue;
        changes.propagate(database, ["DEL", key]);
        changes.notify(database, EVENT_DEL, key);
      }
    } finally {
      this.#isDeleting = false;
      memory.database = selected;
      memory.slot = slot;
    }
  }

  /** Deletes the documents in background steps. Call it on a master. */
  start(definition: IndexDefinition, visibility: Visibility, done: Job["done"], database = 0): void {
    this.#jobs.add({
      scan: new DocumentScan(this.parts, definition, visibility, database),
      written: new Set(),
      done,
    });
    this.parts.feed.refresh();
    this.parts.cron.wake();
  }

  changed(database: number, key: string, _changedBy: number, isExpiryOrEviction = false): void {
    if (this.#isDeleting || isExpiryOrEviction) return;
    for (const job of this.#jobs) {
      if (job.scan.isDone || job.scan.database !== database || !job.scan.covers(key)) continue;
      if (job.written.size < MAX_LISTED_KEYS) job.written.add(key);
      else job.error ??= interrupted("too many keys were written meanwhile");
    }
  }

  /** The background task. Returns true if work remains. */
  step(): boolean {
    const { feed, frame, keysInFlight, pauses, scripting } = this.parts;
    const [job] = this.#jobs;
    if (job === undefined || scripting.busy !== undefined) return false;
    if (job.error === undefined && !job.scan.isDone) {
      if (!pauses.allowsLocalDeletions || !keysInFlight.isEmpty) return false; // the cron retries
      this.#continue(job);
      return true;
    }
    this.#jobs.delete(job);
    feed.refresh();
    frame.flushLog();
    job.done(job.error);
    return this.isActive;
  }

  #continue(job: Job): void {
    const { changes } = this.parts;
    try {
      const documents = job.scan.next().filter((key) => !job.written.has(key));
      changes.begin();
      this.delete(documents, job.scan.database);
      changes.commit(0, 0, 0);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      job.error = error;
    }
  }

  /** Call when a database is flushed, which deletes the remaining documents. Undefined stands for all databases. */
  onFlush(database: number | undefined): void {
    for (const { scan } of this.#jobsIn(database)) scan.isDone = true;
  }

  /** Makes the unfinished jobs fail. @param database Default: all databases. */
  cancel(cause: string, database?: number): void {
    for (const job of this.#jobsIn(database)) if (!job.scan.isDone) job.error ??= interrupted(cause);
  }

  #jobsIn(database: number | undefined): Job[] {
    return [...this.#jobs].filter(({ scan }) => database === undefined || scan.database === database);
  }
}
