// Terminal interaction for commands that change a cluster: the plan and its confirmation prompt, the progress bar,
// and Ctrl-C handling.
import { OperatorError } from "../client/errors.ts";
import { after, steadyMs } from "../io/clock.ts";
import { exit, isIgnored, onSignal, print, printError } from "../io/process.ts";
import { readLine, replaceLine, terminalWidth } from "../io/terminal.ts";
import { INTERRUPTED } from "./command-line/commands.ts";
import { CLEANUP_TIMEOUT_MS, type OperatorUi, type Progress } from "../admin/operator-ui.ts";
import type { Flags } from "./command-line/flags.ts";

/** Interval between progress lines when the output is not a terminal. */
const PROGRESS_INTERVAL_MS = 10_000;
const BAR_WIDTH = 16;

export interface Confirmation {
  /** True with `--yes`: do not ask for confirmation. */
  readonly skipsConfirmation: boolean;
  /** True with `--dry-run`: only show the plan. */
  readonly isDryRun: boolean;
}

export const readConfirmation = (flags: Flags): Confirmation => ({
  skipsConfirmation: flags.has("yes"),
  isDryRun: flags.has("dry-run"),
});

/** Formats a progress line: `[####------------]  25%  68,280 of 273,107 keys`. */
export function progressLine({ fraction, text }: Progress): string {
  const bar = "#".repeat(Math.floor(fraction * BAR_WIDTH)).padEnd(BAR_WIDTH, "-");
  const percent = `${Math.floor(fraction * 100)}%`.padStart(4);
  return `[${bar}] ${percent}  ${text}`;
}

export class TerminalUi implements OperatorUi {
  interruptMessage: (() => string) | undefined = () => "Nothing was changed.";
  cleanUp: () => Promise<void> = async () => {};
  /** Handles SIGINT and SIGTERM. */
  onStopSignal: () => void = () => this.interrupt();
  /** Receives the message of an interruption, before the process exits. */
  onInterrupt: (message: string) => void = () => {};
  #hasBar = false;
  #printedAtMs = steadyMs();
  readonly #print: (text: string) => void;

  /** @param stream "stderr" leaves standard output to the caller, and shows no progress bar */
  constructor(
    private readonly options: Confirmation,
    private readonly stream: "stdout" | "stderr" = "stdout",
  ) {
    this.#print = stream === "stdout" ? print : printError;
    onSignal("SIGINT", () => this.onStopSignal());
    onSignal("SIGTERM", () => this.onStopSignal());
    if (!isIgnored("SIGHUP")) onSignal("SIGHUP", () => this.interrupt());
  }

  interrupt(): void {
    if (this.interruptMessage === undefined) return;
    const message = this.interruptMessage();
    this.printLine(message);
    this.onInterrupt(message);
    this.interruptMessage = undefined;
    after(CLEANUP_TIMEOUT_MS, () => exit(INTERRUPTED));
    void this.cleanUp().then(() => exit(INTERRUPTED));
  }

  /** A refusal rejects, so that a script does not continue as if the plan had been carried out. */
  async confirm(plan: string, question: string): Promise<boolean> {
    this.printLine(plan);
    if (this.options.isDryRun) return false;
    if (this.options.skipsConfirmation) return true;
    this.#print(`${question} (yes/no) `);
    const answer = (await readLine()).trim();
    if (/^y(es)?$/i.test(answer)) return true;
    if (answer === "") this.#print("\n"); // standard input may have ended without a newline
    throw new OperatorError(
      "the plan was not confirmed. Nothing was changed. Answer yes, or pass --yes in a script.",
    );
  }

  printLine(text: string): void {
    this.endProgress();
    this.#print(`${text}\n`);
  }

  /** Ends the line of the progress bar, if there is one. */
  endProgress(): void {
    if (this.#hasBar) this.#print("\n");
    this.#hasBar = false;
  }

  /** On a terminal, overwrites the previous line. Otherwise prints at most every `PROGRESS_INTERVAL_MS`. */
  showProgress(progress: Progress): void {
    const text = progressLine(progress);
    if (this.showOnTerminal(text) || steadyMs() - this.#printedAtMs < PROGRESS_INTERVAL_MS) return;
    this.#printedAtMs = steadyMs();
    this.#print(`${text}\n`);
  }

  /** Overwrites the line of the progress bar. Returns false, and prints nothing, unless the output is a terminal. */
  showOnTerminal(text: string): boolean {
    const width = this.stream === "stdout" ? terminalWidth() : undefined;
    if (width === undefined) return false;
    replaceLine(text.slice(0, width - 1));
    this.#hasBar = true;
    return true;
  }
}
