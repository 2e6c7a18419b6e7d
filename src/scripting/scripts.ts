// Scripts that were sent or loaded, by the SHA-1 of their text. What is asked for by its digest is found without making a
// string of it: its first 32 bits say where to look.
import type { ScriptFlag } from "./shebang.ts";

export const DIGEST_LENGTH = 40;
const PREFIX_DIGITS = 8;

export interface Script {
  /** 40 hexadecimal digits in lower case. */
  readonly name: string;
  readonly code: Uint8Array;
  /** Undefined = it says nothing of itself. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
  /** Which of the engine's interpreters it was compiled in, and its place in Lua's registry there. */
  generation: number;
  reference: number;
}

export class Scripts {
  readonly #byPrefix = new Map<number, { readonly digest: Uint8Array; readonly script: Script }[]>();
  count = 0;
  /** Of all texts. */
  codeBytes = 0;

  add(script: Script): void {
    const digest = new TextEncoder().encode(script.name);
    const prefix = prefixOf(digest, 0);
    const others = this.#byPrefix.get(prefix);
    if (others === undefined) this.#byPrefix.set(prefix, [{ digest, script }]);
    else others.push({ digest, script });
    this.count++;
    this.codeBytes += script.code.length;
  }

  /** @param from where the digest lies in `bytes`; its letters may be capitals */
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
    this.count = this.codeBytes = 0;
  }
}

/** The first 32 bits of a digest; of anything else some number as well. */
function prefixOf(bytes: Uint8Array, from: number): number {
  let prefix = 0;
  for (let i = 0; i < PREFIX_DIGITS; i++) {
    const byte = bytes[from + i]!;
    prefix = (prefix << 4) | (byte <= 57 ? byte & 15 : (byte & 15) + 9);
  }
  return prefix;
}

/** Bit 5 makes a letter small, and leaves digits as they are. */
function isDigest(digest: Uint8Array, bytes: Uint8Array, from: number): boolean {
  for (let i = 0; i < DIGEST_LENGTH; i++) {
    const byte = bytes[from + i]!;
    if ((byte | 32) !== digest[i] || byte < 48) return false;
  }
  return true;
}
