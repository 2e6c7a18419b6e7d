// A reusable append-only byte buffer that grows on demand.
import type { Arena } from "./reply.ts";

export class GrowingBytes implements Arena {
  bytes: Uint8Array;
  end = 0;

  constructor(initialBytes = 1024) {
    this.bytes = new Uint8Array(initialBytes);
  }

  reserve(length: number): void {
    if (this.end + length <= this.bytes.length) return;
    const larger = new Uint8Array((this.end + length) * 2);
    larger.set(this.bytes.subarray(0, this.end));
    this.bytes = larger;
  }
}
