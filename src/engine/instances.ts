// Instances of the engine, each with a linear memory of its own. From the fifth memory on, Bun looks for garbage in the whole process
// before it makes one: whoever starts many nodes has all memories made first, while there is little to look at.
import { engineModule } from "./binary.ts";
import type { Exports } from "./exports.ts";

/** Who is told of what happens inside an instance. */
export interface EngineUser {
  /** Linear memory has another buffer. */
  readonly grown: () => void;
  /** An assertion has failed; throws. */
  readonly abort: (message: number, file: number, line: number) => never;
}

/** In pages of 64 KiB: room for the heap's own tables and for first keys, and all that 32 bits can address. */
const MEMORY_SIZE = { initial: 112, maximum: 65_536 };

const spare: WebAssembly.Memory[] = [];

/** Makes the memories of as many engines as are about to be made. */
export function prepareMemories(count: number): void {
  while (spare.length < count) spare.push(new WebAssembly.Memory(MEMORY_SIZE));
}

/** Those that no engine has taken are gone. */
export function dropSpareMemories(): void {
  spare.length = 0;
}

/** An instance of the chosen build; it calls its user from `init` on. Throws EngineMissing. */
export function makeEngine({ grown, abort }: EngineUser): Exports {
  const memory = spare.pop() ?? new WebAssembly.Memory(MEMORY_SIZE);
  const { exports } = new WebAssembly.Instance(engineModule(), { env: { memory, grown, abort } });
  return exports as unknown as Exports;
}
