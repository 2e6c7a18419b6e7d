// Entry point of the debug build of the engine (the WebAssembly module that stores the keyspace). This build
// has assertions enabled and adds consistency checks of the data structures. The release build has neither:
// its assertions are compiled out, and no code outside this folder imports the checks. The debug build also
// has a sample kind of the extended type, as an example and for tests. No command row names its commands.
export * from "../index";
export { checkAll, checkBytes, checkKey, checkRequest, checkSome, noteBytes, noteRequest } from "./check";
export { rewriteJson } from "./jsontext";
export { beginFullDefrag, moveLargeBlocks, quarantinedBytes } from "./move";
export * from "./vectors";
export { logAppend, logLine } from "../modules/sample/commands";
export { failAllocationsAfter } from "../heap/heap";
export { countModification, modificationCount } from "../keyspace/events";
