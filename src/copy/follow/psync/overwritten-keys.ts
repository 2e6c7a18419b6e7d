// Remembers the keys that the import has overwritten, on a target that has keys of its own.
//
// The source can create a key whose name only the target has. A replayed RPUSH or INCR would then merge the two
// values. A command is therefore replayed only on keys that are known to be overwritten, and other keys are recopied.
// A forgotten key costs one needless recopy.
import type { KeySink, SourceKey } from "../../model.ts";
import { overrideSink } from "../../sinks.ts";
import { idOf } from "./diverged-keys.ts";

const GENERATION_BYTES = 8_388_608;
/** The estimated memory of a set's entry, without its text. */
const ENTRY_BYTES = 96;
/** The keys of larger values are never forgotten. */
const LARGE_VALUE_BYTES = 1_048_576;

export class OverwrittenKeys {
  readonly #large = new Set<string>();
  #current = new Set<string>();
  #previous = new Set<string>();
  #currentBytes = 0;

  /** @param hasOtherKeys false if the target was empty, so that every key counts as overwritten */
  constructor(private readonly hasOtherKeys: boolean) {}

  add(database: number, key: Uint8Array): void {
    if (this.hasOtherKeys) this.#add(idOf(database, key));
  }

  /** Returns true if the key is known to be overwritten, and then keeps it among the recent keys. */
  recall(database: number, key: Uint8Array): boolean {
    if (!this.hasOtherKeys) return true;
    const id = idOf(database, key);
    if (this.#previous.has(id)) this.#add(id);
    return this.#current.has(id) || this.#large.has(id);
  }

  /** Returns a sink that records the keys of large values. */
  recordLarge(sink: KeySink): KeySink {
    if (!this.hasOtherKeys) return sink;
    const record = ({ database, key }: SourceKey): ((bytes: Uint8Array) => void) => {
      const id = idOf(database, key);
      let sizeBytes = 0;
      return ({ length }) => void ((sizeBytes += length) > LARGE_VALUE_BYTES && this.#large.add(id));
    };
    return overrideSink(sink, {
      payload(key, blocks) {
        blocks.forEach(record(key));
        sink.payload(key, blocks);
      },
      pieces(key, type) {
        const [pieces, count] = [sink.pieces(key, type), record(key)];
        const add = (requests: Uint8Array): void => {
          count(requests);
          pieces.add(requests);
        };
        return { add, end: () => pieces.end() };
      },
    });
  }

  #add(id: string): void {
    if (this.#current.has(id)) return;
    if (this.#currentBytes > GENERATION_BYTES)
      [this.#previous, this.#current, this.#currentBytes] = [this.#current, new Set(), 0];
    this.#current.add(id);
    this.#currentBytes += id.length + ENTRY_BYTES;
  }
}
