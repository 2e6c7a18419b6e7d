// One run of an operation that was started from the page. It takes the place of the CLI's terminal.
import { CLEANUP_TIMEOUT_MS, type OperatorUi, type Progress } from "../../admin/operator-ui.ts";
import { after, waitAtMost } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { ActionPhase, ActionState } from "../protocol.ts";

/** An unanswered plan expires, because its figures become outdated and it blocks other actions. */
const CONFIRM_TIMEOUT_MINUTES = 5;

export interface Operation {
  readonly title: string;
  /** @param own registers a connection, which is closed when the action ends or is aborted */
  run(ui: OperatorUi, own: (connection: Closable) => void): Promise<void>;
}

interface Closable {
  close(): void;
}

export class Action implements OperatorUi {
  interruptMessage: OperatorUi["interruptMessage"] = () => "Nothing was changed.";
  cleanUp: OperatorUi["cleanUp"] = async () => {};
  state: ActionState;
  readonly #connections: Closable[] = [];
  #isAborted = false;
  #isDisconnected = false;
  #onAnswer: ((answer: boolean | Error) => void) | undefined;

  /** @param readTopology returns text that changes whenever roles or slots change */
  constructor(
    id: number,
    private readonly operation: Operation,
    private readonly readTopology: () => Promise<string>,
    private readonly onChange: (state: ActionState) => void,
  ) {
    this.state = { id, title: operation.title, output: "", phase: { kind: "planning" } };
  }

  get hasEnded(): boolean {
    return ["done", "cancelled", "failed"].includes(this.state.phase.kind);
  }

  /** Never rejects: a failure becomes the final phase. */
  async run(): Promise<void> {
    this.onChange(this.state);
    try {
      await this.operation.run(this, (connection) => {
        this.#connections.push(connection);
        if (this.#isDisconnected) connection.close();
      });
      this.#enter({ kind: this.state.phase.kind === "confirming" ? "cancelled" : "done" });
    } catch (error) {
      this.#enter(this.#isDisconnected ? { kind: "cancelled" } : { kind: "failed", reason: reasonOf(error) });
    }
    this.#disconnect();
  }

  /** Returns false if the action is not waiting for an answer. */
  answer(isConfirmed: boolean): boolean {
    const onAnswer = this.#onAnswer;
    onAnswer?.(isConfirmed);
    return onAnswer !== undefined;
  }

  /** Interrupts the operation as Ctrl-C does in the CLI. A step that must not be interrupted still completes. */
  async abort(): Promise<void> {
    this.#isAborted = true;
    if (this.hasEnded || this.answer(false) || this.interruptMessage === undefined) return;
    await waitAtMost(CLEANUP_TIMEOUT_MS, this.cleanUp());
    if (this.#isDisconnected || this.interruptMessage === undefined) return; // the operation has moved on
    this.printLine(this.interruptMessage());
    this.#disconnect();
  }

  async confirm(plan: string, question: string): Promise<boolean> {
    const topology = await this.readTopology();
    this.printLine(plan);
    this.#enter({ kind: "confirming", question });
    if (this.#isAborted || !(await this.#untilAnswered())) return false;
    this.#enter({ kind: "running" });
    if ((await this.readTopology()) !== topology)
      throw new Error("roles or slots have changed since the plan was made. Nothing was changed: plan again");
    if (this.#isAborted) throw new Error("interrupted");
    return true;
  }

  printLine(text: string): void {
    this.#update({ output: `${this.state.output}${text}\n` });
  }

  showProgress(progress: Progress): void {
    if (this.state.phase.kind === "running") this.#enter({ kind: "running", progress });
  }

  #untilAnswered(): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = after(CONFIRM_TIMEOUT_MINUTES * 60_000, () =>
        this.#onAnswer?.(new Error(`the plan was not confirmed within ${CONFIRM_TIMEOUT_MINUTES} minutes`)),
      );
      this.#onAnswer = (answer) => {
        timer.stop();
        this.#onAnswer = undefined;
        if (typeof answer === "boolean") resolve(answer);
        else reject(answer);
      };
    });
  }

  #enter(phase: ActionPhase): void {
    this.#update({ phase });
  }

  #update(changes: Partial<ActionState>): void {
    this.state = { ...this.state, ...changes };
    this.onChange(this.state);
  }

  #disconnect(): void {
    this.#isDisconnected = true;
    for (const connection of this.#connections) connection.close();
  }
}
