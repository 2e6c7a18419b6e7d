// Keeps one child process running: restarts it when it exits, with a growing delay.
import type { HostLog } from "../admin/host/host.ts";
import { type Child, type ExitStatus, startChild } from "../io/children.ts";
import { monotonicMs, pause } from "../io/clock.ts";
import { pathAndReasonOf } from "../io/disk.ts";
import { ownCommand } from "../io/process.ts";
import { describeExit } from "./describe-exit.ts";

const FIRST_DELAY_MS = 100;
/** A process that has run for this long is restarted after the first delay again. */
const MAX_DELAY_MS = 30_000;
const PREPARE_POLL_MS = 200;

export interface ProcessOptions {
  /** Such as `node 7000`. */
  readonly name: string;
  /** Default: the output of this process. */
  readonly logPath?: string | undefined;
  /** Returns the arguments after the program name. */
  args(): readonly string[];
  /** Returns the reason why the process must not start yet, or undefined. A rejection counts as a reason. */
  prepare(): Promise<string | undefined>;
  /** With false, `run` rejects with that reason instead of asking again. Default: true. */
  readonly waitsToStart?: boolean;
  /** Returns the messages that the next process receives at its start. */
  messages?(): readonly unknown[];
  /** Returns false to end `run` after this exit. Default: always restart. */
  shouldRestart?(ending: ExitStatus): boolean;
  /** Called when `problem` may have changed. */
  onChange?(): void;
  onStart?(child: Child): unknown;
  onRestart?(): void;
}

export class SupervisedProcess {
  /** The reason why the process is not running, or undefined if it is. */
  problem: string | undefined;
  #child: Child | undefined;
  #isStopping = false;
  #isSuspended = false;

  constructor(
    private readonly options: ProcessOptions,
    private readonly log: HostLog,
  ) {
    this.problem = `${options.name} is starting`;
  }

  async run(): Promise<void> {
    const { name, logPath } = this.options;
    for (let delayMs = FIRST_DELAY_MS; ; delayMs = Math.min(2 * delayMs, MAX_DELAY_MS)) {
      const args = await this.#untilPrepared();
      if (args === undefined || this.#isStopping) return;
      const startedAtMs = monotonicMs();
      this.#child = startChild([...ownCommand(), ...args], logPath, undefined, this.options.messages?.());
      this.options.onStart?.(this.#child);
      this.log.notice(`Started ${name} as process ${this.#child.pid}.`);
      this.#report(undefined);
      const ending = await this.#child.ended;
      if (this.#isStopping || this.options.shouldRestart?.(ending) === false) return;
      this.#child = undefined;
      if (this.#isSuspended) {
        this.#isSuspended = false;
        this.log.notice(`Stopped ${name}.`);
        this.options.onRestart?.();
        continue;
      }
      if (monotonicMs() - startedAtMs > MAX_DELAY_MS) delayMs = FIRST_DELAY_MS;
      this.log.warn(`Restarting ${name} in ${delayMs / 1000} s, because it ${describeExit(ending)}.`);
      this.#report(`${name} ${describeExit(ending)}`);
      this.options.onRestart?.();
      await pause(delayMs);
    }
  }

  /** Stops the process until `prepare` allows it to start again. */
  suspend(): void {
    if (this.#child === undefined || this.#isSuspended) return;
    this.#isSuspended = true;
    this.#child.signal("SIGTERM");
  }

  /** Prevents further starts. */
  freeze(): void {
    this.#isStopping = true;
  }

  /** Resolves when the process has exited. Returns undefined if it was not running. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<ExitStatus | undefined> {
    this.freeze();
    this.#child?.signal(signal);
    return await this.#child?.ended;
  }

  /** Returns the arguments, or undefined if the host stops first. */
  async #untilPrepared(): Promise<readonly string[] | undefined> {
    const { options } = this;
    for (; !this.#isStopping; await pause(PREPARE_POLL_MS)) {
      try {
        const reason = await options.prepare();
        if (reason === undefined) return options.args();
        if (options.waitsToStart === false) throw new Error(reason);
        this.#report(`${options.name} does not start yet: ${reason}`);
      } catch (error) {
        if (options.waitsToStart === false) throw error;
        this.#report(`${options.name} does not start yet: ${pathAndReasonOf(error)}`);
      }
    }
    return undefined;
  }

  #report(problem: string | undefined): void {
    this.problem = problem;
    this.options.onChange?.();
  }
}
