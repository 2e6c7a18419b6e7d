// Entry point of the debug engine: the whole engine with assertions enabled, plus consistency checks of its
// data structures. The release build has neither: it compiles assertions out, and no code outside this folder
// imports the checks.
export * from "../index";
export { checkAll, checkBytes, checkKey, checkRequest, checkSome, noteBytes, noteRequest } from "./check";
