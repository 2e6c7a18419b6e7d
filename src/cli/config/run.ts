// The entry point of `slotmesh config`.
import { exitAtEnd, printError } from "../../io/process.ts";

export function runConfig(_args: readonly string[]): void {
  printError("slotmesh config: this command is not supported yet\n");
  exitAtEnd(1);
}
