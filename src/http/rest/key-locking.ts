// Runs scripts with Upstash's flag `allow-key-locking` on servers that refuse it. The flag only permits an
// optimization, so it can be removed. That changes a script's SHA1, whereas clients use that of the original.
import { lowerAscii } from "../../base/ascii.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { digest } from "../../io/hash.ts";
import type { Words } from "./json-request.ts";

const FLAG = "allow-key-locking";
/** A forgotten script gets NOSCRIPT, after which a client sends it again. */
const MAX_SCRIPTS = 10_000;

/** The position of the script, by command. */
const SCRIPT_AT: ReadonlyMap<string, number> = new Map([
  ["eval", 1],
  ["eval_ro", 1],
  ["script|load", 2],
]);

export const shaOf = (script: string): string => digest("sha1", bytesOf(script));

const shebangOf = (script: string): string => /^#![^\n]*/.exec(script)?.[0] ?? "";

export function hasKeyLockingFlag(name: string, words: Words): boolean {
  const at = SCRIPT_AT.get(name);
  return at !== undefined && shebangOf(words[at] ?? "").includes(FLAG);
}

export class KeyLockingScripts {
  /** The SHA1 that the servers know, by the SHA1 of the original script. */
  readonly #shas = new Map<string, string>();

  /** Requires `hasKeyLockingFlag`. */
  removeFlag(name: string, words: Words): Words {
    const at = SCRIPT_AT.get(name)!;
    const original = words[at]!;
    const shebang = shebangOf(original);
    const script =
      shebang.replaceAll(/(?<=\sflags=)\S+/g, (flags) =>
        flags
          .split(",")
          .filter((flag) => flag !== FLAG)
          .join(","),
      ) + original.slice(shebang.length);
    this.#shas.set(shaOf(original), shaOf(script));
    if (this.#shas.size > MAX_SCRIPTS) this.#shas.delete(this.#shas.keys().next().value!);
    return words.with(at, script);
  }

  translateShas(name: string, words: Words): Words {
    if (this.#shas.size === 0) return words;
    const translate = (sha: string): string => this.#shas.get(lowerAscii(sha)) ?? sha;
    if (name === "script|exists") return words.map(translate);
    return name.startsWith("evalsha") && words.length > 1 ? words.with(1, translate(words[1]!)) : words;
  }
}
