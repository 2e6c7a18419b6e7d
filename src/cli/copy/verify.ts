// Implements `slotmesh verify`.
import { runCopyCommand } from "./command.ts";

/** @param args the arguments after `verify`, as byte strings (one character per byte) */
export function runVerify(args: readonly string[]): Promise<void> {
  return runCopyCommand("verify", args, async () => ({ ok: false }));
}
