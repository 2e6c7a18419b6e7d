// Counts the elements of a value that is written in pieces. If the target evicts the key between two pieces, the later
// pieces create it again, and only its length shows that the start is missing.
import { CommandCursor } from "../resp-cursor.ts";

export class ValueLength {
  #added = 0;
  /** The number of a hash's fields that expire in each second of Unix time. */
  readonly #expiring = new Map<number, number>();

  add(requests: Uint8Array): void {
    for (const cursor = new CommandCursor(requests); cursor.nextCommand();) {
      const name = cursor.text();
      if (name === "HPEXPIREAT") {
        const second = Math.floor(cursor.readFieldExpiryMs() / 1000);
        // The fields follow the word FIELDS and their number.
        this.#expiring.set(second, (this.#expiring.get(second) ?? 0) + cursor.argumentsLeft - 2);
        continue;
      }
      cursor.nextArgument(); // the key
      if (name === "RPUSH" || name === "SADD") this.#added += cursor.argumentsLeft;
      else if (name === "HSET" || name === "ZADD") this.#added += cursor.argumentsLeft / 2;
      else if (name === "XADD") this.#added++;
      else if (name === "APPEND" && cursor.nextArgument()) this.#added += cursor.to - cursor.from;
    }
  }

  /** Returns the least length of the whole value at that time. */
  leastAt(atMs: number): number {
    let length = this.#added;
    for (const [second, count] of this.#expiring) if (second * 1000 <= atMs) length -= count;
    return length;
  }
}
