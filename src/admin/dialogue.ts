// The interface between an operation that changes a cluster and its operator.

export interface Dialogue {
  /** Returns the message for an interruption at this point. While undefined, interruptions are ignored. */
  interruptMessage: (() => string) | undefined;
  /** Runs before an interruption ends the operation. */
  cleanUp: () => Promise<void>;
  /** Shows the plan. Returns false for a dry run, and rejects if the operator declines. */
  confirm(plan: string, question: string): Promise<boolean>;
  printLine(text: string): void;
  /** Shows a progress line, which may replace the previous one. */
  showBar(text: string): void;
}
