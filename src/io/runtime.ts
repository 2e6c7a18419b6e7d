// Which runtime this is. Bun comes first; Deno and Node run the same code over their own ways to the system.
import { Module } from "node:module";

export type RuntimeName = "Bun" | "Deno" | "Node";

const { versions } = process;

function nameOf(): RuntimeName {
  if (versions["bun"] !== undefined) return "Bun";
  return versions["deno"] === undefined ? "Node" : "Deno";
}

export const runtimeName = nameOf();

/** `Bun 1.4.5`, `Deno 2.9.6` or `Node 20.20.2`. */
export const runtime = `${runtimeName} ${versions[runtimeName.toLowerCase()]}`;

interface Modules {
  /** Bun's alone. */
  "bun:ffi": typeof import("bun:ffi");
  "node:child_process": typeof import("node:child_process");
  "node:crypto": typeof import("node:crypto");
  "node:dns/promises": typeof import("node:dns/promises");
  "node:net": typeof import("node:net");
  "node:zlib": typeof import("node:zlib");
}

// Not the named export `createRequire`: webpack replaces that with `undefined` unless its argument is a constant.
const load = Module.createRequire(process.execPath);

/** A module of the runtime that is loaded when it is asked for: `node:net` and `node:crypto` take Bun 15 ms each. */
export function builtin<Name extends keyof Modules>(name: Name): Modules[Name] {
  return load(name) as Modules[Name];
}

type Permission =
  | { readonly name: "ffi" }
  | { readonly name: "net"; readonly host: string }
  | { readonly name: "run"; readonly command: string };

/** The part of Deno's interface that is used here. */
interface DenoPermissions {
  readonly permissions: { querySync(permission: Permission): { readonly state: string } };
}

/** Whether Deno's permissions allow this already: nobody is asked at the terminal. The other runtimes have none. */
export function isPermitted(permission: Permission): boolean {
  const { Deno } = globalThis as { readonly Deno?: DenoPermissions };
  return Deno === undefined || Deno.permissions.querySync(permission).state === "granted";
}
