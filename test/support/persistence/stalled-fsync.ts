// Stalls a real node in the fsync of a chosen version of its nodes.conf, like a slow disk. The test and the node
// communicate through a file in the node's directory, which stalled-fsync-preload.ts reads.
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SOURCE_MAIN } from "../install/runtimes.ts";
import { type Server, start, type startSlotmesh } from "../servers.ts";
import { STALL_FILE, STALL_MESSAGE } from "./stalled-fsync-protocol.ts";

/** Like `startSlotmesh`. The node always runs the sources under Bun, because the preload replaces a module's export. */
export const startStallable: typeof startSlotmesh = (scope, flags = {}, options = {}) => {
  const preload = join(import.meta.dir, "stalled-fsync-preload.ts");
  const command = [process.execPath, "--preload", preload, SOURCE_MAIN, "server"];
  return start(
    scope,
    "slotmesh",
    command,
    { bind: "127.0.0.1", save: "", "warm-up": "no", ...flags },
    options,
  );
};

export interface Stall {
  hasBegun(): boolean;
  end(): void;
}

/** Makes a node from `startStallable` block in the next fsync of a nodes.conf that matches `pattern`. */
export function stallFsync({ dir, child }: Server, pattern: RegExp): Stall {
  const [file, from] = [join(dir, STALL_FILE), child.output.length];
  writeFileSync(file, pattern.source);
  return {
    hasBegun: () => child.output.includes(STALL_MESSAGE, from),
    end: () => rmSync(file, { force: true }),
  };
}
