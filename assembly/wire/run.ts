/**
 * Runs the command at index `at` of the WebAssembly function table. The TypeScript host calls all commands of
 * this module through this one export, because JavaScript runtimes use a slow path when one call site invokes
 * many different WebAssembly functions.
 */
export function runCommand(at: u32): i32 {
  return call_indirect<i32>(at);
}
