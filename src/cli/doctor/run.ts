// The entry point of `slotmesh doctor`.
import { exitAtEnd, printError } from "../../io/process.ts";

export function runDoctor(_args: readonly string[]): void {
  printError("slotmesh doctor: this command is not supported yet\n");
  exitAtEnd(1);
}
