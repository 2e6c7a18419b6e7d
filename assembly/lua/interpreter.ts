// Functions that the Lua allocator (allocator.ts) imports from the Lua interpreter's WebAssembly module.
export declare function malloc(size: usize): usize;
export declare function realloc(block: usize, size: usize): usize;
export declare function free(block: usize): void;
