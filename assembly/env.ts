// The functions that the engine (this WebAssembly module) imports from the TypeScript host.

/** Called after linear memory has grown, so that the host can recreate its typed-array views of the memory. */
export declare function grown(): void;

/**
 * Called with a key event for which there is no memory (keyspace/events.ts). The host copies the buffered events
 * in `list`, and then the new event, whose header and key are separate.
 */
export declare function spillEvents(list: usize, listLength: u32, header: usize, key: usize): void;

/** Called before a block that may be lent changes, moves or is freed (heap/loans.ts). */
export declare function recallLoan(block: usize): void;

/**
 * Puts a regular expression in `slot`, without compiling it yet. Writes two u32 at `cost`: the number of its
 * instructions, and the steps (modules/json/budget.ts) to compile it.
 */
export declare function prepareRegex(slot: u32, pattern: usize, length: u32, cost: usize): void;

/**
 * Returns 1 if the regular expression in `slot` matches a part of a text, 0 if it does not or is invalid, or a
 * REGEX_ constant.
 */
export declare function testRegex(slot: u32, text: usize, length: u32): i32;

/** Returns true if the running search query has used up its time. */
export declare function isSearchOverdue(): bool;

/** Passes some hits of a query without an order to the host. Returns false to stop the query. */
export declare function takeSearchHits(hits: usize, length: u32): bool;

/** Debug build only: like `runCommand`, with the host's checks before and after the command. */
export declare function runChecked(at: u32): i32;
