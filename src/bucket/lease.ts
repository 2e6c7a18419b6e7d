// The lease names the one server that may acknowledge writes. It is the only object that changes, and every change is
// conditional on the ETag. Its timeout does not protect the history, which the log's fences do (layout.ts).
//
// A new server cannot simply wait, because a platform stops the old instance only when the new one is ready. It
// therefore writes its name into the lease as the successor. The current writer finds that request at its next
// renewal, ships its last writes and releases the lease.
import { printableLine } from "../base/printable.ts";
import { monotonicMs, nowMs, pause } from "../io/clock.ts";
import { randomHex } from "../io/random.ts";
import { type Bucket, ignoreBucketError, isTransient } from "./bucket.ts";
import { FORMAT, LEASE_KEY, WRITER_ID_BYTES } from "./layout.ts";
import { BucketError, type StoredObject, type WriteCondition } from "./store.ts";

/** The current writer stops this early, in case its clock runs slower than that of the next server. */
const VALID_SHARE = 0.9;
/** The share of the duration for which a released lease is reserved for the successor. */
const RESERVED_SHARE = 0.25;
/** The store rounds its times down to seconds, and its machines may differ by as much again. */
const STORE_CLOCK_ERROR_MS = 2000;
const SUCCESSOR_POLL_MS = 250;
const STANDBY_POLL_MS = 1000;
const OTHER_ETAG = `"${"0".repeat(32)}"`;

interface Server {
  readonly writer: string;
  readonly host: string;
}

export interface LeaseRecord extends Server {
  readonly format: number;
  readonly durationMs: number;
  /** Counts the writes of the current writer, and gives each a new ETag. */
  readonly revision: number;
  /** The log has reached at least this offset. */
  readonly logEnd: number;
  readonly isReleased: boolean;
  readonly successor?: Server | undefined;
  /** The store's time of the last renewal. A successor adds it, because its request changes the object's time. */
  readonly renewedAtMs?: number;
}

export interface StoredLease extends StoredObject {
  readonly record: LeaseRecord;
}

export interface AcquireOptions {
  /** An earlier writer whose process is known to have ended. */
  readonly deadWriter: string | undefined;
  readonly requestsTakeover: boolean;
  readonly timeoutMs: number;
  /** Called once, before the current writer is asked or awaited. An error ends the attempt. */
  beforeWait(current: LeaseRecord): Promise<void>;
}

/** Resolves to undefined if no server has used the bucket. Rejects with a BucketError. */
export async function readLease(bucket: Bucket): Promise<StoredLease | undefined> {
  const object = await bucket.get(LEASE_KEY);
  if (object === undefined) return undefined;
  const record = parseRecord(object.bytes);
  if (record !== undefined && record.format > FORMAT)
    throw new BucketError(
      `${bucket.url} has format ${record.format}, and this release reads format ${FORMAT}: use a newer slotmesh`,
    );
  if (record === undefined || !isComplete(record))
    throw new BucketError(
      `${bucket.url}/${LEASE_KEY} is damaged: stop every server that uses the bucket, and delete that object, which contains no data`,
    );
  return { ...object, record };
}

function parseRecord(bytes: Uint8Array): LeaseRecord | undefined {
  try {
    const record = JSON.parse(new TextDecoder().decode(bytes)) as LeaseRecord;
    return Number.isInteger(record.format) ? record : undefined;
  } catch {
    return undefined;
  }
}

const isComplete = ({ writer, durationMs, revision, logEnd }: LeaseRecord): boolean =>
  typeof writer === "string" && [durationMs, revision, logEnd].every(Number.isSafeInteger);

const encodeRecord = (record: LeaseRecord): Uint8Array => new TextEncoder().encode(JSON.stringify(record));

/** Returns text that is safe to print. */
export const hostOf = (server: Server | undefined): string =>
  printableLine(String(server?.host).slice(0, 255));

/** Every asynchronous method rejects with a BucketError. Only one may run at a time. */
export class Lease {
  readonly writer = randomHex(WRITER_ID_BYTES);
  /** See `LeaseRecord.logEnd`. The owner advances it. */
  logEnd = 0;
  /** The server that has asked for the lease, or that has it now. */
  rival: Server | undefined;
  /** The owner sets it before it waits for a renewal in order to call `release`. */
  isReleasing = false;
  #etag: string | undefined;
  #revision = 0;
  /** When the last successful write was sent. */
  #sentAt = { monotonicMs: -Infinity, wallMs: -Infinity };

  constructor(
    private readonly bucket: Bucket,
    private readonly host: string,
    readonly durationMs: number,
  ) {}

  /** The monotonic clock may stop while a machine is suspended, and the wall clock may be set back. */
  get ageMs(): number {
    return Math.max(monotonicMs() - this.#sentAt.monotonicMs, nowMs() - this.#sentAt.wallMs);
  }

  /** True while no other server may have started. */
  get isValid(): boolean {
    return !this.isReleasing && this.ageMs < this.durationMs * VALID_SHARE;
  }

  /** Waits until the lease is released or has expired, and takes it. */
  async acquire(options: AcquireOptions): Promise<void> {
    const deadlineMs = monotonicMs() + options.timeoutMs;
    const watch = new LeaseWatch();
    let current: LeaseRecord | undefined;
    for (;;) {
      try {
        const stored = await readLease(this.bucket);
        if (stored === undefined || this.#isFree(stored.record, watch.ageOf(stored), options)) {
          this.logEnd = stored?.record.logEnd ?? 0;
          if (await this.#write(stored ?? "absent", false)) return;
        } else {
          if (current === undefined) await options.beforeWait(stored.record);
          current = stored.record;
          if (options.requestsTakeover && watch.askedWriter !== current.writer && !current.isReleased)
            if (await this.#setSuccessor(stored, this.#self)) watch.askedWriter = current.writer;
        }
      } catch (error) {
        if (current === undefined || !isTransient(error) || monotonicMs() > deadlineMs) throw error;
      }
      if (monotonicMs() > deadlineMs) return this.#withdraw(current, options.timeoutMs);
      await pause(options.requestsTakeover ? SUCCESSOR_POLL_MS : STANDBY_POLL_MS);
    }
  }

  #isFree(record: LeaseRecord, ageMs: number, { deadWriter }: AcquireOptions): boolean {
    const { durationMs, isReleased, successor, writer } = record;
    if (!isReleased) return writer === this.writer || writer === deadWriter || ageMs > durationMs;
    return successor === undefined || successor.writer === this.writer || ageMs > durationMs * RESERVED_SHARE;
  }

  async #withdraw(current: LeaseRecord | undefined, timeoutMs: number): Promise<never> {
    const stored = await readLease(this.bucket);
    if (stored?.record.successor?.writer === this.writer)
      await this.#setSuccessor(stored, undefined).catch(ignoreBucketError);
    throw new BucketError(
      `the server on ${hostOf(current)} has not released ${this.bucket.url} within ${timeoutMs / 1000} s: stop that server, or raise timeoutMs`,
    );
  }

  /** Call after `acquire`. Without conditional writes, two servers could overwrite each other's entries. */
  async requireConditionalWrites(): Promise<void> {
    for (const condition of ["absent", { etag: OTHER_ETAG }] as const)
      if (await this.#write(condition, false))
        throw new BucketError(
          `the store of ${this.bucket.url} ignores conditional writes (${condition === "absent" ? "If-None-Match" : "If-Match"}), so it cannot keep out a second writer: use a newer version, or another store`,
        );
  }

  /** `recreated` means that the lease had been deleted, and other objects may be missing too. */
  async renew(): Promise<"renewed" | "recreated" | "lost"> {
    return this.#update(false);
  }

  /** Does nothing unless this server has the lease. */
  async release(): Promise<void> {
    this.isReleasing = true;
    if (this.#etag !== undefined) await this.#update(true);
    this.#etag = undefined;
  }

  /** The ETag is outdated after a successor's request, and after a write whose reply was lost. */
  async #update(isReleased: boolean): Promise<"renewed" | "recreated" | "lost"> {
    let condition: WriteCondition = { etag: this.#etag! };
    for (let attempts = 0; attempts < 5; attempts++) {
      if (await this.#write(condition, isReleased)) return condition === "absent" ? "recreated" : "renewed";
      const stored = await readLease(this.bucket);
      if (stored !== undefined && stored.record.writer !== this.writer) {
        this.rival = stored.record;
        this.#etag = undefined;
        return "lost";
      }
      this.rival = stored?.record.successor;
      condition = stored ?? "absent";
    }
    throw new BucketError(`${this.bucket.url} keeps refusing to update ${LEASE_KEY}`, true);
  }

  get #self(): Server {
    return { writer: this.writer, host: this.host };
  }

  /** Resolves to false if the condition does not hold. */
  async #write(condition: WriteCondition, isReleased: boolean): Promise<boolean> {
    const { durationMs, logEnd, rival: successor } = this;
    const sentAt = { monotonicMs: monotonicMs(), wallMs: nowMs() };
    const state = { durationMs, revision: ++this.#revision, logEnd, isReleased, successor };
    const record = { format: FORMAT, ...this.#self, ...state };
    const etag = await this.bucket.put(LEASE_KEY, encodeRecord(record), condition);
    if (etag === undefined) return false;
    this.#etag = etag;
    this.#sentAt = sentAt;
    return true;
  }

  async #setSuccessor(stored: StoredLease, successor: Server | undefined): Promise<boolean> {
    const record = { renewedAtMs: stored.modifiedAtMs, ...stored.record, successor };
    return (await this.bucket.put(LEASE_KEY, encodeRecord(record), stored)) !== undefined;
  }
}

/** What a waiting server remembers. It never compares the clocks of two machines. */
class LeaseWatch {
  /** The writer that has received this server's request. */
  askedWriter: string | undefined;
  #version = "";
  #writtenAtMs = 0;

  /** Returns a lower bound of the time since the current writer's last write. */
  ageOf({ record, modifiedAtMs, readAtMs }: StoredLease): number {
    const version = `${record.writer} ${record.revision}`;
    if (version !== this.#version) {
      const ageMs = readAtMs - (record.renewedAtMs ?? modifiedAtMs) - STORE_CLOCK_ERROR_MS;
      this.#version = version;
      this.#writtenAtMs = monotonicMs() - (ageMs > 0 ? ageMs : 0); // a missing header makes it NaN
    }
    return monotonicMs() - this.#writtenAtMs;
  }
}
