// Terminal helpers for the command line: width, colors, screen updates and line input.
import { createInterface } from "node:readline";
import { styleText } from "node:util";
import { OWN_ESCAPE, print } from "./process.ts";

/** Width to assume if the terminal does not report one. */
const DEFAULT_WIDTH = 80;

/** Returns the terminal's width in columns, or undefined if standard output is not a terminal. */
export function terminalWidth(): number | undefined {
  return process.stdout.isTTY ? process.stdout.columns || DEFAULT_WIDTH : undefined;
}

/**
 * Start of an ANSI escape sequence. It uses a placeholder for ESC, because `print` would show a real ESC in
 * escaped form.
 */
const CSI = `${OWN_ESCAPE}[`;

/** Colors the text if standard output is a color terminal and NO_COLOR is not set. */
export function inColour(text: string, colour: "bold" | "dim" | "red" | "green" | "yellow" | "cyan"): string {
  // The text stays outside `styleText`, so that only the color's own ESC characters become placeholders.
  const [start, end] = styleText(colour, " ").replaceAll("\u001B", OWN_ESCAPE).split(" ");
  return `${start}${text}${end}`;
}

/** Clears the screen and prints the text. If standard output is not a terminal, only prints it. */
export const replaceScreen = (text: string): void =>
  print(process.stdout.isTTY ? `${CSI}H${CSI}2J${text}` : text);

/** Replaces the terminal's current line. */
export const replaceLine = (text: string): void => print(`${CSI}G${text}${CSI}K`);

/** Calls `run` when writing to standard output fails, for example because `head` closed the pipe. */
export function onOutputClosed(run: () => void): void {
  process.stdout.on("error", run);
}

/** Reads one line from standard input. Resolves to an empty string at EOF. */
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
