// The functions that the engine (this WebAssembly module) imports from the TypeScript host.

/** Called after linear memory has grown, so that the host can recreate its typed-array views of the memory. */
export declare function grown(): void;

/**
 * Called with a key event for which there is no memory (keyspace/events.ts). The host copies the buffered events
 * in `list`, and then the new event, whose header and key are separate.
 */
export declare function spillEvents(list: usize, listLength: u32, header: usize, key: usize): void;

/**
 * Compiles a regular expression in UTF-8, which replaces the one in `slot`. Returns the number of its
 * instructions, or a REGEX_ constant.
 */
export declare function compileRegex(slot: u32, pattern: usize, length: u32): i32;

/** Returns 1 if the regular expression in `slot` matches a part of a UTF-8 text, 0 if not, or REGEX_UNAVAILABLE. */
export declare function testRegex(slot: u32, text: usize, length: u32): i32;
