// The functions that the engine (this WebAssembly module) imports from the TypeScript host.

/** Called after linear memory has grown, so that the host can recreate its typed-array views of the memory. */
export declare function grown(): void;

/**
 * Called with a key event for which there is no memory (keyspace/events.ts). The host copies the buffered events
 * in `list`, and then the new event, whose header and key are separate.
 */
export declare function spillEvents(list: usize, listLength: u32, header: usize, key: usize): void;
