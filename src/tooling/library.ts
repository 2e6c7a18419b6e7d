// The entry point of dist/library.js, which dist/index.js re-exports. If the bundler wrote the public exports
// itself, code splitting would rename the class `StartError`, and Node would print that name.
export * as library from "../embed/index.ts";
