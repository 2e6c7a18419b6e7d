// A UI for operations that run in the test's process. It records the output and confirms every plan.
import type { OperatorUi, Progress } from "../../../src/admin/operator-ui.ts";

export class RecordingUi implements OperatorUi {
  interruptMessage: (() => string) | undefined;
  cleanUp = (): Promise<void> => Promise.resolve();
  /** The plans and the printed lines, in order. */
  readonly lines: string[] = [];
  readonly progress: Progress[] = [];

  /** @param answer runs when a plan is shown. It returns false for a dry run. */
  constructor(private readonly answer: () => boolean | Promise<boolean> = () => true) {}

  get text(): string {
    return this.lines.join("\n");
  }

  async confirm(plan: string): Promise<boolean> {
    this.lines.push(plan);
    return this.answer();
  }

  printLine(text: string): void {
    this.lines.push(text);
  }

  showProgress(progress: Progress): void {
    this.progress.push(progress);
  }
}
