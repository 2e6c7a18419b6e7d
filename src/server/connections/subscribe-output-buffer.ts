// What a client is sent while its subscriptions are not known everywhere (see subscribe/confirmations.ts), in its order.
import type { Outlet, OutputBuffer } from "../../io/write-batch.ts";

interface Part {
  /** The subscription that has to be known before it goes out. */
  readonly subscriptionSeq: number;
  readonly send: () => void;
}

/** Stands before the output that a client had. */
export class SubscribeOutputBuffer implements OutputBuffer {
  /** The client's last subscription. */
  subscriptionSeq = 0;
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
    this.#parts.push({ subscriptionSeq: this.subscriptionSeq, send });
  }

  /** Subscriptions up to this one are known. @returns whether nothing waits any more */
  release(confirmedSeq: number): boolean {
    const firstPending = this.#parts.findIndex(({ subscriptionSeq }) => subscriptionSeq > confirmedSeq);
    for (const { send } of this.#parts.splice(0, firstPending < 0 ? this.#parts.length : firstPending))
      send();
    return this.subscriptionSeq <= confirmedSeq;
  }
}
