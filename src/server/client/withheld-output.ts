// What a client is sent while its subscriptions are not known everywhere (see subscribe/confirmations.ts), in its order.
import type { Outlet, OutputBuffer } from "../../io/turn.ts";

interface Part {
  /** The subscription that has to be known before it goes out. */
  readonly number: number;
  readonly send: () => void;
}

/** Stands before the output that a client had. */
export class SubscribeOutputBuffer implements OutputBuffer {
  /** The client's last subscription. */
  number = 0;
  #parts: Part[] = [];

  constructor(public next: OutputBuffer) {}

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    const copy = bytes.slice(from, to);
    this.#add(() => {
      if (!this.next.take(outlet, copy, 0, copy.length)) outlet.write(copy, 0, copy.length);
    });
    return true;
  }

  afterAll(then: () => void): void {
    this.#add(() => this.next.afterAll(then));
  }

  #add(send: () => void): void {
    this.#parts.push({ number: this.number, send });
  }

  /** Subscriptions up to this one are known. @returns whether nothing waits any more */
  release(known: number): boolean {
    const later = this.#parts.findIndex(({ number }) => number > known);
    for (const { send } of this.#parts.splice(0, later < 0 ? this.#parts.length : later)) send();
    return this.number <= known;
  }
}
