// Runs a command of the engine (the WebAssembly module) with arguments other than the current request's. For
// example, BLPOP pops its element by running LPOP. The engine reads arguments from the argv table in linear
// memory, so the table is overwritten temporarily and restored afterwards.
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Slice } from "../resp/reply.ts";
import { Args } from "./args.ts";
import { bindCommand, type EngineCommand } from "./exports.ts";
import { refusal, refusalWithArguments } from "./refused.ts";
import type { RequestArena } from "./request-memory.ts";
import { Scratch } from "./scratch.ts";

/** An argument: an ASCII string, bytes, or a slice of linear memory. */
export type Word = string | Uint8Array | Slice;

const encoder = new TextEncoder();

export class InnerRequests {
  readonly #scratch: Scratch;

  constructor(private readonly requests: RequestArena) {
    this.#scratch = new Scratch(requests.memory);
  }

  /**
   * Runs the command. Throws a ReplyError if it is refused.
   * @param words the arguments, starting with the command name
   * @param keyAt index of the first key
   * @returns the command's result: the number of changes
   */
  run(command: EngineCommand, words: readonly Word[], keyAt: number): number {
    const { memory } = this.requests;
    if (!this.requests.reserveArgv(words.length)) throw OUT_OF_MEMORY;
    const slices = this.#toSlices(words);
    return this.requests.within(() => {
      this.requests.place(slices, keyAt);
      const status = bindCommand(memory.wasm, command)();
      if (status >= 0) return status;
      throw refusalWithArguments(status, memory, new Args(memory)) ?? refusal(status);
    });
  }

  /** Returns all arguments as slices of linear memory, copying them there if necessary. */
  #toSlices(words: readonly Word[]): Slice[] {
    const owned = words.map((word) => (typeof word === "string" ? encoder.encode(word) : word));
    const length = owned.reduce((sum, word) => sum + (word instanceof Uint8Array ? word.length : 0), 0);
    const joined = new Uint8Array(length);
    let at = 0;
    for (const word of owned) {
      if (!(word instanceof Uint8Array)) continue;
      joined.set(word, at);
      at += word.length;
    }
    let { ptr } = this.#scratch.copyIn(joined);
    return owned.map((word) => {
      if (!(word instanceof Uint8Array)) return word;
      const slice = { ptr, length: word.length };
      ptr += word.length;
      return slice;
    });
  }
}
