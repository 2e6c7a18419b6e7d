// Checks the runtime before anything starts. Importing the library must not throw, so each entry point calls this.
import { checkTricksSetting } from "./runtime-tricks.ts";
import { runtime, runtimeName } from "./runtime.ts";
import { StartError } from "./serving/start-error.ts";

/** Bun and Deno ignore `engines` in package.json. An older Deno would accept TLS clients without verifying them. */
const REQUIRED_VERSIONS = { Bun: "1.5", Deno: "2.9", Node: "26.9" } as const;

/** Throws a StartError if the runtime is too old, or if `SLOTMESH_RUNTIME_TRICKS` is invalid. */
export function checkRuntime(): void {
  const required = REQUIRED_VERSIONS[runtimeName];
  const [major, minor] = process.versions[runtimeName.toLowerCase()]!.split(".").map(Number);
  const [requiredMajor, requiredMinor] = required.split(".").map(Number);
  if (major! < requiredMajor! || (major === requiredMajor && minor! < requiredMinor!))
    throw new StartError(`${runtime} is too old: upgrade to ${runtimeName} ${required} or later`);
  checkTricksSetting();
}
