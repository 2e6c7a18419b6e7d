// A debug engine with the default `bf-` directives, and shorthands for tests of Bloom filters.
import { Config } from "../../../src/config/config.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import { watchEngineSettings } from "../../../src/server/writes/engine-settings.ts";
import { InProcess, type InProcessOptions } from "../engine/inprocess.ts";
import { type Argument, type Plain, plain } from "../resp.ts";

export type Chunk = readonly [iterator: number, data: Buffer];

export class BloomEngine extends InProcess {
  constructor(options: InProcessOptions = {}) {
    super({ limitBytes: 32 * 2 ** 20, ...options });
    watchEngineSettings(new Config(), this.memory);
  }

  /** Returns the reply. An error starts with "-". */
  reply(...args: Argument[]): Plain {
    return plain(this.run(...args).reply.value);
  }

  /** Returns all chunks of a filter, the header first. */
  chunks(key: string, command = "BF.SCANDUMP"): Chunk[] {
    const chunks: Chunk[] = [];
    for (;;) {
      const { value } = this.must(command, key, chunks.at(-1)?.[0] ?? 0).reply;
      const [iterator, data] = value.kind === "array" ? value.items : [];
      if (iterator !== undefined && plain(iterator) === 0) return chunks;
      if (iterator === undefined || data?.kind !== "bulk") throw new Error("not a chunk");
      chunks.push([Number(plain(iterator)), data.bytes]);
    }
  }

  /** Checks the invariants, deletes all keys, and returns the memory that remains in use. */
  emptyBytes(): number {
    (this.memory.wasm as typeof this.memory.wasm & Checks).checkAll();
    this.must("FLUSHALL");
    while (this.keys.reclaim.release(1000));
    return this.memory.usedBytes;
  }
}
