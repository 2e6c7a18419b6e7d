// Finds a recent script by its source. Comparing the bytes costs far less than computing their SHA-1 digest,
// which EVAL would otherwise need on every call.
import type { Script } from "./scripts.ts";

/** Limits the comparisons of a lookup, because generated scripts often have the same length. */
const MAX_PER_LENGTH = 4;

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export class RecentSources {
  readonly #byLength = new Map<number, { readonly source: DataView; readonly script: Script }[]>();
  /** The bytes of the last lookup, and their view. The bytes change only when the engine's memory grows. */
  #bytes: Uint8Array = new Uint8Array(0);
  #view = viewOf(this.#bytes);

  /** Adds a script that `find` has missed. May evict the oldest script of the same length. */
  add(script: Script): void {
    const entries = this.#byLength.get(script.code.length) ?? [];
    if (entries.unshift({ source: viewOf(script.code), script }) > MAX_PER_LENGTH) entries.pop();
    this.#byLength.set(script.code.length, entries);
  }

  /** Looks up the source at offset `from` in `bytes`. */
  find(bytes: Uint8Array, from: number, length: number): Script | undefined {
    const entries = this.#byLength.get(length);
    if (entries === undefined) return undefined;
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#view = viewOf(bytes);
    }
    for (let i = 0; i < entries.length; i++)
      if (isSource(entries[i]!.source, this.#view, from, length)) return entries[i]!.script;
    return undefined;
  }

  delete(script: Script): void {
    const { length } = script.code;
    const others = this.#byLength.get(length)?.filter((entry) => entry.script !== script) ?? [];
    if (others.length === 0) this.#byLength.delete(length);
    else this.#byLength.set(length, others);
  }

  clear(): void {
    this.#byLength.clear();
  }
}

function isSource(source: DataView, view: DataView, from: number, length: number): boolean {
  let i = 0;
  for (; i + 4 <= length; i += 4)
    if (source.getInt32(i, true) !== view.getInt32(from + i, true)) return false;
  for (; i < length; i++) if (source.getUint8(i) !== view.getUint8(from + i)) return false;
  return true;
}
