// Implements `slotmesh backup`.
import { runCopyCommand } from "./command.ts";

/** @param args the arguments after `backup`, as byte strings (one character per byte) */
export function runBackup(args: readonly string[]): Promise<void> {
  return runCopyCommand("backup", args, async () => ({ ok: false }));
}
