// A preloaded module that appends the name of each runtime internal that the process uses to the file
// TRICK_LOG. If PRETEND_VERSION is set, the runtime reports that version.
import { appendFileSync } from "node:fs";
import { createRequire } from "node:module";
import { Socket } from "node:net";

const { TRICK_LOG, PRETEND_VERSION } = process.env;
const runtime = process.versions.bun === undefined ? "node" : "bun";
if (PRETEND_VERSION) Object.defineProperty(process.versions, runtime, { value: PRETEND_VERSION });

const recorded = new Set();

/** `nameOf` receives the arguments of a call, and returns the name to record, if any. */
function record(owner, method, nameOf = () => method) {
  const original = owner[method];
  owner[method] = (...args) => {
    const name = nameOf(...args);
    if (name && !recorded.has(name)) appendFileSync(TRICK_LOG, `${name}\n`);
    recorded.add(name);
    return original.apply(owner, args);
  };
}

if (runtime === "bun") {
  const load = createRequire(import.meta.url);
  record(
    load("bun:ffi"),
    "dlopen",
    (_, functions) => ["flock", "sendmsg", "epoll_wait"].find((name) => name in functions) ?? "dlopen",
  );
  record(load("bun:ffi"), "toArrayBuffer");
  record(load("bun:jsc"), "edenGC");
  record(Bun, "shrink");
} else {
  record(Reflect, "get", (target, key) => target instanceof Socket && key === "_handle" && key);
  record(Object, "getOwnPropertySymbols", (target) => target instanceof Socket && "symbols");
}
