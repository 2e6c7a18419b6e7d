// The entry point of dist/slotmesh.js, which contains both the library and the CLI. With `require`, the bundler
// initializes each part only when its function is called.

export const loadLibrary = (): unknown => require("../embed/index.ts");

export const runCommandLine = (): unknown => require("../main.ts");
