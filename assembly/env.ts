// The only function that the engine (this WebAssembly module) imports. The engine calls it after linear
// memory has grown, so that the TypeScript host can recreate its typed-array views of the memory.
export declare function grown(): void;
