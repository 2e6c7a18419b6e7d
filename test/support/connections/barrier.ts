// A reply barrier without an engine. The test states how old the keys are that a batch reads.
import { STATE_REVEALED_AGE } from "../../../assembly/abi.ts";
import { type ClientOutput, ReplyBarrier } from "../../../src/server/connections/reply-barrier.ts";
import { WriteGenerations } from "../../../src/server/connections/write-generations.ts";

export class TestBarrier extends ReplyBarrier {
  readonly frame = { hasUnloggedWrites: false };

  constructor(private readonly u32 = new Uint32Array(STATE_REVEALED_AGE)) {
    super(new WriteGenerations({ u32, wasm: { beginRevealing() {}, noteKeyspaceChange() {} } }));
    this.generations.frame = this.frame;
  }

  /** Calls `reply` in a batch whose keys were last written `age` generations ago. */
  read(output: ClientOutput, age: number, reply: () => void): void {
    this.generations.beginBatch(output);
    this.u32[STATE_REVEALED_AGE >> 2] = age;
    reply();
    this.generations.endBatch();
  }
}
