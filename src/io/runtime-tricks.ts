// Decides which runtime tricks may run. A trick uses FFI or an undocumented part of the runtime, and has a
// fallback. `SLOTMESH_RUNTIME_TRICKS=off` selects the fallbacks.
// Uses of internals that protect data or access ignore the variable: file locks,
// F_FULLFSYNC, a certificate's verification result, and the lock and worker of `openServer`.
import { isPermitted, runtime, runtimeName, type RuntimeName } from "./runtime.ts";
import { StartError } from "./serving/start-error.ts";

/** Before you add a version, run the tests of sockets, garbage and append files with it. */
const KNOWN_VERSIONS = /^(Bun 1\.5\.0$|Deno 2\.9\.|Node 26\.)/;

/** The tricks that rely on internals, with their runtimes, modules and fallbacks. They run only on a known version. */
const RUNTIMES_OF = {
  concurrentCollection: ["Bun"], // memory/garbage.ts; otherwise blocking collections
  discardCompiledCode: ["Bun"], // process.ts
  jitThreadPriority: ["Bun"], // scheduling.ts
  poller: ["Bun"], // poller/; otherwise Bun's sockets
  sendmsg: ["Bun"], // output/socket-message.ts; otherwise Bun's sockets
  asyncFdatasync: ["Bun"], // append-file/limited-sync.ts; otherwise fdatasync
  sharedReadBuffer: ["Node"], // transport/node-input.ts; otherwise node:net streams
  socketDescriptor: ["Node", "Deno"], // transport/node.ts, transport/node-output.ts; otherwise node:net streams
  systemTimers: ["Deno"], // time/deno-timers.ts; otherwise timers that leak checks report
} satisfies Record<string, RuntimeName[]>;

const VARIABLE = "SLOTMESH_RUNTIME_TRICKS";
const setting = (isPermitted({ name: "env", variable: VARIABLE }) && process.env[VARIABLE]) || "auto";

/** Plain libc calls need only this flag: FFI is a documented API, and native.ts probes it on every version. */
export const areTricksEnabled = setting === "auto";

const isKnown = KNOWN_VERSIONS.test(runtime);

export const canUseTrick = (trick: keyof typeof RUNTIMES_OF): boolean =>
  areTricksEnabled && isKnown && RUNTIMES_OF[trick].some((name) => name === runtimeName);

/** Throws a StartError if the variable is invalid. */
export function checkTricksSetting(): void {
  if (setting !== "auto" && setting !== "off")
    throw new StartError(`${VARIABLE} must be auto or off, not ${JSON.stringify(setting)}`);
}
