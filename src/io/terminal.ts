// The operator at the terminal: how wide it is, and what is typed there.
import { createInterface } from "node:readline";
import { OWN_ESCAPE, print } from "./process.ts";

/** Of a terminal that does not tell. */
const USUAL_WIDTH = 80;

/** Columns of the terminal that reads what is printed; undefined = a file or another program does. */
export function terminalWidth(): number | undefined {
  return process.stdout.isTTY ? process.stdout.columns || USUAL_WIDTH : undefined;
}

/** Begins a terminal command that `print` lets through. */
const CSI = `${OWN_ESCAPE}[`;

/** By the numbers that terminals know them by. */
const COLOURS = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const;

/** For standard output, where that is a terminal with colours and NO_COLOR is not set. */
export function inColour(text: string, colour: keyof typeof COLOURS): string {
  const { stdout } = process;
  return stdout.isTTY && stdout.hasColors() ? `${CSI}${COLOURS[colour]}m${text}${CSI}0m` : text;
}

/** Prints in place of all that a terminal shows; elsewhere behind what was printed before. */
export const showAlone = (text: string): void =>
  print(process.stdout.isTTY ? `${CSI}H${CSI}2J${text}` : text);

/** Replaces the terminal's current line. */
export const replaceLine = (text: string): void => print(`${CSI}G${text}${CSI}K`);

/** Calls `run` when whoever read what is printed has gone, as `head` does. */
export function onReaderGone(run: () => void): void {
  process.stdout.on("error", run);
}

/** The next line of standard input; empty when it has ended. */
export function readLine(): Promise<string> {
  return new Promise((resolve) => {
    const lines = createInterface({ input: process.stdin });
    lines.once("close", () => resolve(""));
    lines.once("line", (line) => {
      resolve(line);
      lines.close();
    });
  });
}
