// The script cache of EVAL and SCRIPT LOAD, keyed by the SHA-1 digest of the source. The map uses the first
// 32 bits of the digest as its key, so that an EVALSHA lookup does not allocate a string.
import type { ScriptFlag } from "./shebang.ts";

export const DIGEST_LENGTH = 40;
const PREFIX_DIGITS = 8;
/** Memory per cached script, beyond its source. */
const ENTRY_BYTES = 512;

export const cachedSize = (code: Uint8Array): number => code.length + ENTRY_BYTES;

export interface Script {
  /** The SHA-1 digest, as 40 lowercase hexadecimal digits. */
  readonly name: string;
  readonly code: Uint8Array;
  /** The flags from the shebang line. Undefined if the script has no shebang. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
  /**
   * Sequence number of the interpreter that compiled the script (the interpreter is replaced after a
   * failure). `reference` is the script's Lua registry reference in that interpreter.
   */
  generation: number;
  reference: number;
  /** True unless SCRIPT LOAD has loaded the script. */
  isEvictable: boolean;
  /** The neighbours in the LRU list of evictable scripts. */
  older: Script | undefined;
  newer: Script | undefined;
}

export class Scripts {
  readonly #byPrefix = new Map<number, { readonly digest: Uint8Array; readonly script: Script }[]>();
  count = 0;
  /** Total size of the source code of all scripts. */
  codeBytes = 0;
  evictableCount = 0;
  /** The total `cachedSize` of the evictable scripts, and of the others. */
  evictableBytes = 0;
  pinnedBytes = 0;
  #oldest: Script | undefined;
  #newest: Script | undefined;

  /** Adds an evictable script. */
  add(script: Script): void {
    const digest = new TextEncoder().encode(script.name);
    const prefix = prefixOf(digest, 0);
    const others = this.#byPrefix.get(prefix);
    if (others === undefined) this.#byPrefix.set(prefix, [{ digest, script }]);
    else others.push({ digest, script });
    this.count++;
    this.codeBytes += script.code.length;
    this.evictableCount++;
    this.evictableBytes += cachedSize(script.code);
    this.#append(script);
  }

  /** Exempts a script from eviction. */
  pin(script: Script): void {
    if (!script.isEvictable) return;
    this.#removeEvictable(script);
    this.pinnedBytes += cachedSize(script.code);
  }

  touch(script: Script): void {
    if (!script.isEvictable || script === this.#newest) return;
    this.#unlink(script);
    this.#append(script);
  }

  /** Removes and returns the least recently used evictable script, which must exist. */
  evict(): Script {
    const script = this.#oldest!;
    this.#removeEvictable(script);
    const prefix = Number.parseInt(script.name.slice(0, PREFIX_DIGITS), 16) | 0;
    const others = this.#byPrefix.get(prefix)!.filter((entry) => entry.script !== script);
    if (others.length === 0) this.#byPrefix.delete(prefix);
    else this.#byPrefix.set(prefix, others);
    this.count--;
    this.codeBytes -= script.code.length;
    return script;
  }

  #removeEvictable(script: Script): void {
    this.#unlink(script);
    script.isEvictable = false;
    this.evictableCount--;
    this.evictableBytes -= cachedSize(script.code);
  }

  #append(script: Script): void {
    script.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = script;
    else this.#newest.newer = script;
    this.#newest = script;
  }

  #unlink(script: Script): void {
    const { older, newer } = script;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    script.older = script.newer = undefined;
  }

  *all(): Generator<Script> {
    for (const entries of this.#byPrefix.values()) for (const { script } of entries) yield script;
  }

  /**
   * Looks up a script by the hexadecimal digest at offset `from` in `bytes`. The digest is case-insensitive.
   */
  find(bytes: Uint8Array, from: number, length: number): Script | undefined {
    if (length !== DIGEST_LENGTH) return undefined;
    const found = this.#byPrefix.get(prefixOf(bytes, from));
    if (found === undefined) return undefined;
    for (let i = 0; i < found.length; i++)
      if (isDigest(found[i]!.digest, bytes, from)) return found[i]!.script;
    return undefined;
  }

  clear(): void {
    this.#byPrefix.clear();
    this.count = this.codeBytes = this.evictableCount = this.evictableBytes = this.pinnedBytes = 0;
    this.#oldest = this.#newest = undefined;
  }
}

/** Returns the first 32 bits of a hexadecimal digest. Invalid input yields an arbitrary number. */
function prefixOf(bytes: Uint8Array, from: number): number {
  let prefix = 0;
  for (let i = 0; i < PREFIX_DIGITS; i++) {
    const byte = bytes[from + i]!;
    prefix = (prefix << 4) | (byte <= 57 ? byte & 15 : (byte & 15) + 9);
  }
  return prefix;
}

/**
 * Compares digests case-insensitively. Setting bit 5 converts a letter to lower case and leaves digits
 * unchanged.
 */
function isDigest(digest: Uint8Array, bytes: Uint8Array, from: number): boolean {
  for (let i = 0; i < DIGEST_LENGTH; i++) {
    const byte = bytes[from + i]!;
    if ((byte | 32) !== digest[i] || byte < 48) return false;
  }
  return true;
}
