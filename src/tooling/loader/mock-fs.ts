// mock-fs hides the library's files from Node's module loader. Its own `bypass` is out of reach here, because a test
// runner may keep the package in a module registry of its own.
// oxlint-disable no-underscore-dangle
import { builtin } from "../../io/runtime.ts";

/**
 * Runs `load` on the real file system if mock-fs is active. Otherwise returns undefined.
 * @param load must be synchronous, so that the test's own code never reaches the real files
 */
export function bypassMockFs<T>(load: () => T): T | undefined {
  // mock-fs replaces this function while it is active. `process.binding` may warn or throw, so it comes second.
  if (!String(builtin("node:fs").createWriteStream).includes("_mockedBinding")) return undefined;
  const binding = (process as unknown as { binding(name: "fs"): { _mockedBinding?: unknown } }).binding("fs");
  const mocked = binding._mockedBinding;
  delete binding._mockedBinding;
  try {
    return load();
  } finally {
    binding._mockedBinding = mocked;
  }
}
