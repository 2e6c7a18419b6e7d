// The engine's only imported function. The engine calls it after linear memory has grown, so that the host
// (the TypeScript side) can recreate its typed-array views of the memory.
export declare function grown(): void;
