// Decides which writes a reply may reveal. Writes are grouped into numbered generations. A generation ends when the reply
// barrier seals a batch, so the barrier knows the log offset that covers it.
//
// The engine records the generation of each key's last write (assembly/keyspace/generations.ts). A batch of reads
// depends on the newest generation among the keys that it looks up, including the keys that its scripts and values name.
// All other output depends on the current generation, and therefore on every earlier write.
import { STATE_GENERATION, STATE_REVEALED_AGE } from "../../../assembly/abi.ts";
import type { OutputBuffer } from "../../io/output/gathered-output.ts";

const GENERATION = STATE_GENERATION >> 2;
const REVEALED_AGE = STATE_REVEALED_AGE >> 2;
/** Keeps STATE_GENERATION from being 0, which would turn the engine's table off. */
const IS_ON = 0x1_0000;

export interface GenerationEngine {
  readonly u32: Uint32Array;
  readonly wasm: { beginRevealing(): void; noteKeyspaceChange(): void };
}

export class WriteGenerations {
  /** Upward link to the execution frame. */
  frame!: { readonly hasUnloggedWrites: boolean };
  /** 0 until a reply first has to wait for a condition. */
  #current = 0;
  /** The output of the client whose batch is running. */
  #running: OutputBuffer | undefined;

  constructor(private readonly engine: GenerationEngine) {}

  /** Call when replies get a new condition, which no earlier write is known to meet. */
  restart(): void {
    if (this.#current === 0) this.#advance();
    this.changeAll();
  }

  /** Returns the newest generation whose writes are all in the log. Ends the current one if that is possible. */
  seal(): number {
    if (this.#current > 0 && !this.frame.hasUnloggedWrites) this.#advance();
    return this.#current - 1;
  }

  #advance(): void {
    this.#current++;
    this.engine.u32[GENERATION] = IS_ON + (this.#current % IS_ON);
  }

  /** Until `endBatch`, a client's output depends only on the keys that are looked up. */
  beginBatch(output: OutputBuffer): void {
    if (this.#current === 0) return;
    this.#running = output;
    this.engine.wasm.beginRevealing();
  }

  endBatch(): void {
    this.#running = undefined;
  }

  /** Makes the running batch depend on all earlier writes. */
  revealAll(): void {
    this.engine.u32[REVEALED_AGE] = 0;
  }

  /** Makes every later read depend on the current generation. */
  changeAll(): void {
    this.engine.wasm.noteKeyspaceChange();
  }

  /** Returns the newest generation that the lookups of `read` reveal. The running batch does not depend on them. */
  revealedByLookup(read: () => void): number {
    const batchAge = this.engine.u32[REVEALED_AGE]!;
    this.engine.wasm.beginRevealing();
    read();
    const age = this.engine.u32[REVEALED_AGE]!;
    this.engine.u32[REVEALED_AGE] = batchAge;
    return this.#current - age;
  }

  /** Returns the newest generation that a client's next output may reveal. */
  revealedBy(output: OutputBuffer): number {
    return output === this.#running ? this.#current - this.engine.u32[REVEALED_AGE]! : this.#current;
  }
}
