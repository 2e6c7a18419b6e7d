// The cores and the memory that this process may use, within the limits of its container or service (cgroup).
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { machineBytes } from "./process.ts";
import { isPermitted } from "./runtime.ts";

const CGROUP_ROOT = "/sys/fs/cgroup";
/** A node stores at most 4 GiB, so a larger machine is meant for several processes. */
const MAX_PROCESS_BYTES = 2 ** 33;

export function usableResources(): { readonly cores: number; readonly memoryBytes: number } {
  const { cores } = cgroupLimits(readSystemFile);
  return { cores: Math.min(availableParallelism(), Math.ceil(cores)), memoryBytes: usableMemoryBytes() };
}

/** Returns a default for a limit on buffers: that part of the memory which one process is expected to use. */
export const memoryShareBytes = (divisor: number): number =>
  Math.floor(Math.min(usableMemoryBytes(), MAX_PROCESS_BYTES) / divisor);

let usableBytes: number | undefined;

/** Returns Infinity if a sandbox hides the memory's size. */
function usableMemoryBytes(): number {
  return (usableBytes ??= isPermitted({ name: "sys" })
    ? Math.min(machineBytes(), cgroupLimits(readSystemFile).memoryBytes)
    : Infinity);
}

/** Returns an empty string for a file that is missing or forbidden. The simulator's disk has no part in it. */
function readSystemFile(path: string): string {
  try {
    return process.platform === "linux" && isPermitted({ name: "read", path })
      ? readFileSync(path, "utf8")
      : "";
  } catch {
    return "";
  }
}

/**
 * Returns the lowest limits of this process's cgroup and its ancestors, in cgroup v1 or v2. Infinity means no limit.
 * @param read returns the text of a file, or an empty string if there is none
 */
export function cgroupLimits(read: (path: string) => string): { cores: number; memoryBytes: number } {
  const limits = { cores: Infinity, memoryBytes: Infinity };
  const lower = (name: keyof typeof limits, value: number): void => {
    if (value > 0) limits[name] = Math.min(limits[name], value); // no limit is written as `max` or -1
  };
  for (const [, controllers, path] of read("/proc/self/cgroup").matchAll(/^\d+:([^:]*):\/(.*)$/gm)) {
    const steps = path!.split("/").filter(Boolean);
    // A container may see its own cgroup at the root of the mount, so the deeper directories need not exist.
    for (let depth = 0; depth <= steps.length; depth++) {
      const dir = [CGROUP_ROOT, controllers, ...steps.slice(0, depth)].filter(Boolean).join("/");
      const number = (name: string): number => Number(read(`${dir}/${name}`));
      const [quota, period] = read(`${dir}/cpu.max`).split(" ").map(Number);
      lower("cores", quota! / period!);
      lower("cores", number("cpu.cfs_quota_us") / number("cpu.cfs_period_us"));
      for (const name of ["memory.max", "memory.high", "memory.limit_in_bytes"])
        lower("memoryBytes", number(name));
    }
  }
  return limits;
}
