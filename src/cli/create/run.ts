// The entry point of `slotmesh create`.
import { exitAtEnd, printError } from "../../io/process.ts";

export function runCreate(_args: readonly string[]): void {
  printError("slotmesh create: this command is not supported yet\n");
  exitAtEnd(1);
}
