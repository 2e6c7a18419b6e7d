// Creates instances of the engine (the WebAssembly module), each with its own linear memory. Once a process
// has four such memories, Bun runs a full garbage collection before it creates each further memory. Code that
// starts many nodes should therefore call `prepareMemories` first, while the JavaScript heap is still small.
import { engineModule } from "./binary.ts";
import type { Exports } from "./exports.ts";

/** Callbacks from an engine instance to TypeScript. */
export interface EngineCallbacks {
  /** Called when linear memory has grown, which replaces its buffer. */
  readonly grown: () => void;
  /** Called with a key event that does not fit in linear memory: see assembly/env.ts. */
  readonly spillEvents: (list: number, listLength: number, header: number, key: number) => void;
  /** Called before a large block changes, moves or is freed: see keyspace/shared-strings.ts. */
  readonly recallLoan: (block: number) => void;
  /** Called for `=~` in a JSON path: see assembly/env.ts. */
  readonly prepareRegex: (slot: number, pattern: number, length: number, cost: number) => void;
  readonly testRegex: (slot: number, text: number, length: number) => number;
  /** Polled by a long search query. Returns 1 to stop the query. */
  readonly isSearchOverdue: () => number;
  /** Receives some hits of a search query without an order. Returns 0 to stop the query. */
  readonly takeSearchHits: (hits: number, length: number) => number;
  /** Runs a command for the debug build: see assembly/env.ts. */
  readonly runChecked: (at: number) => number;
  /** Called when an assertion fails. Must throw. */
  readonly abort: (message: number, file: number, line: number) => never;
}

/**
 * Sizes in 64 KiB pages. The initial size fits the allocator's tables and the first keys. The maximum is the
 * 32-bit address space.
 */
const MEMORY_SIZE = { initial: 112, maximum: 65_536 };

const spare: WebAssembly.Memory[] = [];

/** Preallocates the memories for `count` engines that are about to be created. */
export function prepareMemories(count: number): void {
  while (spare.length < count) spare.push(new WebAssembly.Memory(MEMORY_SIZE));
}

/** Releases the preallocated memories that no engine has used. */
export function dropSpareMemories(): void {
  spare.length = 0;
}

/**
 * Instantiates the engine build (release or debug) that binary.ts has selected. The engine calls no callback
 * before its `init` export is called. Throws EngineMissing.
 */
export function makeEngine(callbacks: EngineCallbacks): Exports {
  const memory = spare.pop() ?? new WebAssembly.Memory(MEMORY_SIZE);
  const { exports } = new WebAssembly.Instance(engineModule(), { env: { memory, ...callbacks } });
  return exports as unknown as Exports;
}
