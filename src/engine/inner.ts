// Runs a command of the engine (the WebAssembly module) with arguments other than the current request's. For
// example, BLPOP pops its element by running LPOP. The engine reads arguments from the argv table in linear
// memory, so the table is overwritten temporarily and restored afterwards.
import { STATE_ARGC } from "../../assembly/abi.ts";
import { copyBytes } from "../base/copies.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Slice } from "../resp/reply.ts";
import { Args } from "./args.ts";
import { bindCommand, type EngineCommand } from "./exports.ts";
import { refusal, refusalWithArguments } from "./refused.ts";
import { type RequestArena, SavedRequest } from "./request-memory.ts";
import { Scratch } from "./scratch.ts";

/** An argument: an ASCII string, bytes, or a slice of linear memory. */
export type Word = string | Uint8Array | Slice;

const isSlice = (word: Word): word is Slice => typeof word !== "string" && !(word instanceof Uint8Array);

export class InnerRequests {
  readonly #scratch: Scratch;
  readonly #outer: SavedRequest;

  constructor(private readonly requests: RequestArena) {
    this.#scratch = new Scratch(requests.memory);
    this.#outer = new SavedRequest(requests);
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
    this.#outer.save();
    this.#place(words, keyAt);
    const status = bindCommand(memory.wasm, command)();
    const error =
      status >= 0 ? undefined : (refusalWithArguments(status, memory, new Args(memory)) ?? refusal(status));
    this.#outer.restore();
    if (error !== undefined) throw error;
    return status;
  }

  /** Makes the words the current request, and copies them to linear memory if necessary. */
  #place(words: readonly Word[], keyAt: number): void {
    let length = 0;
    for (const word of words) if (!isSlice(word)) length += word.length;
    let at = this.#scratch.reserve(length);
    const { argv, bytes, memory, u32 } = this.requests;
    for (let i = 0; i < words.length; i++) {
      const word = words[i]!;
      u32[argv + i * 2] = isSlice(word) ? word.ptr : at;
      u32[argv + i * 2 + 1] = word.length;
      if (typeof word === "string") for (let n = 0; n < word.length; n++) bytes[at++] = word.charCodeAt(n);
      else if (!isSlice(word)) at = copyBytes(word, 0, word.length, bytes, at);
    }
    memory.setU32(STATE_ARGC, words.length);
    memory.slot = memory.wasm.slotOf(u32[argv + keyAt * 2]!, u32[argv + keyAt * 2 + 1]!);
  }
}
