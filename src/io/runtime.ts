// Detects the JavaScript runtime and wraps runtime-specific APIs. Bun is the primary runtime; Deno and Node
// run the same code through their own system interfaces.
import { Module } from "node:module";

export type RuntimeName = "Bun" | "Deno" | "Node";

const { versions } = process;

function nameOf(): RuntimeName {
  if (versions["bun"] !== undefined) return "Bun";
  return versions["deno"] === undefined ? "Node" : "Deno";
}

export const runtimeName = nameOf();

/** Runtime name and version, for example `Bun 1.5.0`, `Deno 2.9.10` or `Node 26.1.0`. */
export const runtime = `${runtimeName} ${versions[runtimeName.toLowerCase()]}`;

interface Modules {
  /** Bun only. */
  "bun:ffi": typeof import("bun:ffi");
  /** Bun only. */
  "bun:jsc": typeof import("bun:jsc");
  "node:async_hooks": typeof import("node:async_hooks");
  "node:child_process": typeof import("node:child_process");
  "node:cluster": { readonly isWorker: boolean };
  "node:crypto": typeof import("node:crypto");
  "node:dgram": typeof import("node:dgram");
  "node:dns": typeof import("node:dns");
  "node:dns/promises": typeof import("node:dns/promises");
  "node:events": typeof import("node:events");
  "node:fs": typeof import("node:fs");
  "node:http": typeof import("node:http");
  "node:net": typeof import("node:net");
  "node:querystring": typeof import("node:querystring");
  "node:stream": typeof import("node:stream");
  "node:tls": typeof import("node:tls");
  "node:util": typeof import("node:util");
  "node:vm": typeof import("node:vm");
  "node:worker_threads": typeof import("node:worker_threads");
  "node:zlib": typeof import("node:zlib");
}

// Do not use the named export `createRequire`: webpack replaces it with `undefined` unless its argument is a
// constant.
const load = Module.createRequire(process.execPath);

/**
 * Loads a built-in module on first use, to keep startup fast. On Bun, `node:net` and `node:crypto` take 15 ms
 * each to load.
 */
export function builtin<Name extends keyof Modules>(name: Name): Modules[Name] {
  return load(name) as Modules[Name];
}

/** Like `builtin`, but ignores `jest.mock` where the runtime allows that. */
export const unmockedBuiltin = <Name extends keyof Modules>(name: Name): Modules[Name] =>
  (process.getBuiltinModule?.(name) as Modules[Name] | undefined) ?? builtin(name);

type Permission =
  | { readonly name: "env"; readonly variable: string }
  | { readonly name: "ffi" | "sys" }
  | { readonly name: "net"; readonly host: string }
  | { readonly name: "read" | "write"; readonly path: string }
  | { readonly name: "run"; readonly command: string };

/** The part of Deno's API that is used here. */
interface DenoPermissions {
  readonly permissions: { querySync(permission: Permission): { readonly state: string } };
}

/** Returns true if Deno has already granted the permission. Never prompts. Always true on other runtimes. */
export function isPermitted(permission: Permission): boolean {
  const { Deno } = globalThis as { readonly Deno?: DenoPermissions };
  return Deno === undefined || Deno.permissions.querySync(permission).state === "granted";
}
