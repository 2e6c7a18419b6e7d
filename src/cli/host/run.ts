// The entry point of `slotmesh host`.
import { exitAtEnd, printError } from "../../io/process.ts";

export function runHost(_args: readonly string[]): void {
  printError("slotmesh host: this command is not supported yet\n");
  exitAtEnd(1);
}
