// Implements `slotmesh restore`.
import { runCopyCommand } from "./command.ts";

/** @param args the arguments after `restore`, as byte strings (one character per byte) */
export function runRestore(args: readonly string[]): Promise<void> {
  return runCopyCommand("restore", args, async () => ({ ok: false }));
}
