// fdatasync with a timeout, which neither the JavaScript runtimes nor libc offer. A plain `fdatasync` blocks
// its thread for as long as the disk stalls, and handing each call to the runtime's thread pool costs more
// than the sync itself on a fast disk. This module uses kernel asynchronous I/O instead (man 2 io_submit).
// Linux only.
import { getSystemErrorName } from "node:util";
import { addressOf, libc } from "../native.ts";
import { canUseTrick } from "../runtime-tricks.ts";

/** System call numbers by architecture. Not every libc has wrappers for these calls. */
const CALLS: Readonly<Record<string, Readonly<Record<"setup" | "getEvents" | "submit", number>>>> = {
  x64: { setup: 206, getEvents: 208, submit: 209 },
  arm64: { setup: 0, getEvents: 4, submit: 2 },
};
const calls = canUseTrick("asyncFdatasync") && process.platform === "linux" ? CALLS[process.arch] : undefined;

/** IOCB_CMD_FDSYNC, and the offsets of the opcode and the file descriptor in `struct iocb`. */
const FDATASYNC = 3;
const OPERATION_AT = 16;
const FILE_AT = 20;
const IOCB_BYTES = 64;
/** Index of the result in `struct io_event`, which consists of four 64-bit words. */
const RESULT = 2;
/**
 * Maximum number of retries of a wait that a signal interrupted. The runtimes send signals to their own
 * threads.
 */
const MAX_INTERRUPTS = 10;

/** False if asynchronous I/O is unsupported, or `io_setup` has failed. */
let canSync = calls !== undefined;
/** Idle `WaitableSync` instances, kept for reuse. */
const spare: WaitableSync[] = [];

/**
 * Starts an fdatasync. The caller must call `wait` on the result repeatedly until the sync has finished.
 * Returns undefined if asynchronous I/O is unavailable or the kernel rejects the request.
 */
export function beginSync(file: number): WaitableSync | undefined {
  const sync = spare.pop() ?? WaitableSync.open();
  if (sync === undefined || sync.begin(file)) return sync;
  spare.push(sync);
  return undefined;
}

/** An asynchronous I/O context that runs one fdatasync at a time, on any file. */
export class WaitableSync {
  readonly #request = new DataView(new ArrayBuffer(IOCB_BYTES));
  /** A one-element array with the address of the request, because `io_submit` takes a list. */
  readonly #requests = new BigUint64Array(1);
  readonly #event = new BigInt64Array(4);
  /** The timeout as a `struct timespec`: seconds and nanoseconds. */
  readonly #limit = new BigUint64Array(2);
  readonly #requestsAt = addressIn(this.#requests);
  readonly #eventAt = addressIn(this.#event);
  readonly #limitAt = addressIn(this.#limit);

  private constructor(
    private readonly numbers: NonNullable<typeof calls>,
    private readonly context: number,
  ) {
    this.#request.setUint16(OPERATION_AT, FDATASYNC, true);
    this.#requests[0] = BigInt(addressIn(this.#request));
  }

  /** Creates a context. Returns undefined if asynchronous I/O is unavailable. */
  static open(): WaitableSync | undefined {
    if (calls === undefined || !canSync) return undefined;
    const context = new BigUint64Array(1);
    canSync = libc?.syscall(calls.setup, 1, addressIn(context), 0, 0, 0) === 0;
    return canSync ? new WaitableSync(calls, Number(context[0])) : undefined;
  }

  /** Submits the fdatasync. Returns false if the kernel rejects it. */
  begin(file: number): boolean {
    this.#request.setUint32(FILE_AT, file, true);
    return libc?.syscall(this.numbers.submit, this.context, 1, this.#requestsAt, 0, 0) === 1;
  }

  /**
   * Blocks until the sync finishes, for at most `maxWaitMs` (less than a second). Returns true if it
   * finished. Throws the system error if the sync failed.
   */
  wait(maxWaitMs: number): boolean {
    this.#limit[1] = BigInt(maxWaitMs * 1e6);
    let count = -1;
    for (let signals = 0; count < 0 && signals <= MAX_INTERRUPTS; signals++)
      count = libc?.syscall(this.numbers.getEvents, this.context, 1, 1, this.#eventAt, this.#limitAt) ?? 0;
    if (count !== 1) return false;
    spare.push(this);
    const result = Number(this.#event[RESULT]);
    if (result === 0) return true;
    const code = getSystemErrorName(result);
    throw Object.assign(new Error(code), { code });
  }
}

function addressIn(view: ArrayBufferView): number {
  return addressOf(new Uint8Array(view.buffer));
}
