// What is sent during one turn of the event loop, written when every socket that was readable has been read. The first
// write wakes its peer, and by the time that has been scheduled the others' bytes are on their way too: under load
// many peers share one waking, which costs more than the write itself.
//
// A peer that talks alone would only wait for the end of the turn: while there is but one, its bytes are not taken, and
// once in a while a turn is gathered to see whether that still holds.
import { setImmediate } from "./time/real-time.ts";
import { copyBytes } from "../resp/copies.ts";
import { soon } from "./clock.ts";
import { FaultDomain } from "./fault-domain.ts";
import { letOthersRun } from "./processors.ts";

/** Where gathered bytes go in the end. */
export interface Outlet {
  /** Writes the bytes in [from, to); the caller may reuse them. */
  write(bytes: Uint8Array, from: number, to: number): void;
}

/** Where the bytes of connections wait until they are written. */
export interface OutputBuffer {
  /** Takes bytes to be written later; false = the caller is to write them now. */
  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean;
  /** Runs `then` once all that was taken so far is written. */
  afterAll(then: () => void): void;
}

const ROOM_BYTES = 262_144;
/** Longer runs are not worth copying. */
const LONG_BYTES = 16_384;
/** So many sends go out at once before the next turn is gathered to see who shares it. */
const ALONE_SENDS = 32;

/** Runs of bytes, one behind the other, and whose each is. */
export class GatheredOutput {
  readonly #bytes: Uint8Array;
  readonly #outlets: Outlet[] = [];
  /** Where each run ends. */
  readonly #ends: number[] = [];
  #length = 0;

  constructor(private readonly roomBytes = ROOM_BYTES) {
    this.#bytes = new Uint8Array(roomBytes);
  }

  get length(): number {
    return this.#length;
  }

  get isShared(): boolean {
    return this.#outlets.length > 1;
  }

  /** It is worth keeping for others. */
  get hasUsualRoom(): boolean {
    return this.roomBytes === ROOM_BYTES;
  }

  /** False = there is no room for them. */
  add(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    if (this.#length + to - from > this.roomBytes) return false;
    this.#length = copyBytes(bytes, from, to, this.#bytes, this.#length);
    const last = this.#outlets.length - 1;
    if (last >= 0 && this.#outlets[last] === outlet) {
      this.#ends[last] = this.#length;
    } else {
      this.#outlets.push(outlet);
      this.#ends.push(this.#length);
    }
    return true;
  }

  /**
   * Writes all, and is empty then. Writing calls nobody back: a socket tells of its end in an event of its own.
   * @param next what takes it instead, where that is asked for
   */
  write(next?: OutputBuffer): void {
    if (this.#length === 0) return;
    const outlets = this.#outlets;
    let from = 0;
    for (let i = 0; i < outlets.length; i++) {
      const to = this.#ends[i]!;
      const outlet = outlets[i]!;
      if (next?.take(outlet, this.#bytes, from, to) !== true) outlet.write(this.#bytes, from, to);
      from = to;
    }
    this.#clear();
  }

  /** Forgets all. @param outlets gets whose it was */
  drop(outlets: Set<Outlet>): void {
    for (const outlet of this.#outlets) outlets.add(outlet);
    this.#clear();
  }

  #clear(): void {
    this.#outlets.length = 0;
    this.#ends.length = 0;
    this.#length = 0;
  }
}

export class Turn implements OutputBuffer {
  /** Run before anything goes out. */
  #preparations: readonly (() => void)[] = [];
  readonly #gathered = new GatheredOutput();
  /** The end of the turn is awaited. */
  #isOpen = false;
  #isShared = true;
  #aloneSends = 0;

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    if (!this.#isShared && !this.#isOpen && ++this.#aloneSends < ALONE_SENDS) {
      this.#prepare();
      return false;
    }
    if (to - from > LONG_BYTES) {
      this.flush();
      return false;
    }
    if (!this.#gathered.add(outlet, bytes, from, to)) {
      this.flush();
      this.#gathered.add(outlet, bytes, from, to);
    }
    if (!this.#isOpen) {
      this.#isOpen = true;
      setImmediate(this.#end);
    }
    return true;
  }

  afterAll(then: () => void): void {
    this.flush();
    then();
  }

  /**
   * Has something done each time before anything goes out, as long as the current domain lasts: a log is to be written
   * before its changes are answered.
   * @returns ends that
   */
  prepareBy(work: () => void): () => void {
    const domain = FaultDomain.current;
    const prepare = (): void => (domain === undefined ? work() : domain.repeat(work));
    this.#preparations = [...this.#preparations, prepare];
    const abort = (): void => {
      this.#preparations = this.#preparations.filter((other) => other !== prepare);
    };
    const resource = { abort };
    domain?.own(resource);
    return () => {
      domain?.disown(resource);
      abort();
    };
  }

  /** Writes what was taken so far. */
  flush(): void {
    this.#prepare();
    this.#gathered.write();
  }

  #prepare(): void {
    for (const prepare of this.#preparations) prepare();
  }

  readonly #end = (): void => {
    this.#isOpen = false;
    this.#isShared = this.#gathered.isShared;
    this.#aloneSends = 0;
    this.flush();
  };
}

/** The turn of this process's one event loop. */
export const turn = new Turn();

/**
 * Calls `step` as soon as what is ready now has been dealt with and answered. Steps of long work come this way: behind `soon` alone
 * the turn would end after the step, and clients that were answered before it would wait for it.
 */
export function behindReplies(step: () => void): void {
  soon(() => {
    turn.flush();
    letOthersRun(); // where there are few processors, who was answered may have been waiting for this one
    step();
  });
}
