// Extracts stack traces that include WebAssembly function names. The runtime's default trace shows `unknown`
// for these functions. However, the runtime passes their names to `Error.prepareStackTrace`, which runs when
// `stack` is first read.

const MODULE_FRAME = /^\.?wasm-function\[(.*)\]/;

/** Returns one line per stack frame, innermost first. */
export function framesOf(error: Error): readonly string[] {
  const usual = Error.prepareStackTrace;
  Error.prepareStackTrace = (_, sites) => sites.map(String).join("\n");
  try {
    const text = error.stack ?? "";
    // If `stack` was read earlier, it has the default format: the message, then one `at` line per frame.
    const lines = text.split("\n").map((line) => line.trim());
    const calls = lines.filter((line) => line.startsWith("at "));
    const frames = calls.length > 0 ? calls.map((line) => line.slice(3)) : lines;
    return frames.map((frame) => MODULE_FRAME.exec(frame)?.[1] ?? frame);
  } finally {
    Error.prepareStackTrace = usual;
  }
}
