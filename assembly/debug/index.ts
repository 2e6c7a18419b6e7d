// Entry point of the debug build of the engine (the WebAssembly module that stores the keyspace). This build
// has assertions enabled and adds consistency checks of the data structures. The release build has neither:
// its assertions are compiled out, and no code outside this folder imports the checks.
export * from "../index";
export { checkAll, checkBytes, checkKey, checkRequest, checkSome, noteBytes, noteRequest } from "./check";
export { countModification, modificationCount } from "../keyspace/events";
