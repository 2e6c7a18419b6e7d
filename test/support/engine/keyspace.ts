// Test harness for the WebAssembly engine. It runs engine commands directly, without a server, and returns
// the raw replies.
import * as abi from "../../../assembly/abi.ts";
import * as codes from "../../../assembly/status.ts";
import { ReplyArena } from "../../../src/engine/arena.ts";
import { Args } from "../../../src/engine/args.ts";
import { bindCommand, engine, type EngineName } from "../../../src/engine/exports.ts";
import { Keys } from "../../../src/engine/keys.ts";
import { Memory } from "../../../src/engine/memory.ts";
import { Random } from "../random.ts";
import { failOnReply } from "../unexpected.ts";

export const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");

export class Keyspace {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly arena: ReplyArena;
  readonly args: Args;
  #request = 0;
  #argv = 0;

  constructor(seed: number, limitBytes?: number) {
    const random = new Random(seed);
    const word = (): number => random.below(2 ** 32);
    this.memory = new Memory({
      seed: [word(), word(), word(), word()],
      ...(limitBytes === undefined ? {} : { limitBytes }),
    });
    this.keys = new Keys(this.memory, () => random.unit());
    this.arena = new ReplyArena(this.memory);
    this.args = new Args(this.memory);
    this.memory.nowMs = 1_000_000;
  }

  /** Writes a request and its argv table to engine memory, as the request decoder would. */
  request(...args: readonly (string | Uint8Array)[]): void {
    const parts = args.map((arg) => (typeof arg === "string" ? bytesOf(arg) : arg));
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (this.#request !== 0) this.memory.free(this.#request);
    if (this.#argv !== 0) this.memory.free(this.#argv);
    this.#request = 0;
    this.#argv = 0;
    this.#argv = this.memory.alloc(parts.length * 8);
    this.#request = this.memory.alloc(length);
    let at = this.#request;
    parts.forEach((part, i) => {
      this.memory.bytes.set(part, at);
      this.memory.setU32(this.#argv + i * 8, at);
      this.memory.setU32(this.#argv + i * 8 + 4, part.length);
      at += part.length;
    });
    this.memory.setU32(abi.STATE_ARGV, this.#argv);
    this.memory.setU32(abi.STATE_ARGC, parts.length);
    const keyAt = args[0]?.toString().startsWith("xgroup") ? 2 : 1;
    if (parts.length > keyAt) this.memory.setU32(abi.STATE_SLOT, this.memory.slotOf(this.args.at(keyAt)));
  }

  /**
   * Runs an engine command. Returns its reply as Latin-1 text, or the negative error code if the engine
   * rejects it.
   */
  run(name: EngineName, ...args: readonly (string | Uint8Array)[]): string | number {
    this.request(name, ...args);
    this.arena.reset();
    const status = bindCommand(this.memory.wasm, engine[name])();
    const result = status === codes.REPLY_BY_REFERENCE ? this.memory.wasm.replyResult() : status;
    if (result < 0) return result;
    return Buffer.from(this.arena.written()).toString("latin1");
  }

  /** Like `run`, but throws if the engine rejects the command or replies with an error. */
  must(name: EngineName, ...args: readonly (string | Uint8Array)[]): string {
    const result = String(this.run(name, ...args));
    if (result.startsWith("-")) failOnReply(result, [name, ...args]);
    return result;
  }

  text(slice: { readonly ptr: number; readonly length: number } | undefined): string | undefined {
    return slice === undefined ? undefined : Buffer.from(this.memory.copy(slice)).toString("latin1");
  }

  value(key: string): string | undefined {
    return this.text(this.keys.string(bytesOf(key)));
  }

  put(key: string, value: string, expireAtMs = 0): void {
    this.keys.setString(bytesOf(key), bytesOf(value), { expireAtMs });
  }

  names(): string[] {
    const names: string[] = [];
    this.keys.databases.scan(0n, Infinity, (key) => names.push(this.text(key)!));
    return names;
  }
}
