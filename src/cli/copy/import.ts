// Implements `slotmesh import`.
import { runCopyCommand } from "./command.ts";

/** @param args the arguments after `import`, as byte strings (one character per byte) */
export function runImport(args: readonly string[]): Promise<void> {
  return runCopyCommand("import", args, async () => ({ ok: false }));
}
