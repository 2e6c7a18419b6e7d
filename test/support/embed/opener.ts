// A process that calls openServer from the built package, under the control of a test or a benchmark.
import type { OpenOptions } from "../../../src/embed/api.ts";
import type { Scope } from "../cleanup.ts";
import { commandOf, type Runtime } from "../install/runtimes.ts";
import { type Child, spawn } from "../process.ts";
import { ROOT } from "../servers.ts";

const RESULT = /^\{.*\}$/m;

export class Opener {
  readonly child: Child;
  /** Rejects with the error of openServer. */
  readonly url: Promise<string>;

  constructor(scope: Scope, options: OpenOptions, runtime: Runtime = "node", prefix: readonly string[] = []) {
    const [program, ...args] = commandOf(runtime, `${ROOT}test/support/embed/opener.mjs`);
    const command = [...prefix, Bun.which(program!)!, ...args, JSON.stringify(options)];
    this.child = spawn(scope, command, { stdin: "open" });
    this.url = this.#nextResult() as Promise<string>;
    this.url.catch(() => {}); // the test may await it later
  }

  /** Evaluates an expression in which `server` is the handle. */
  async evaluate(expression: string): Promise<unknown> {
    await this.url;
    this.child.writeInput(`${expression.replaceAll("\n", " ")}\n`);
    return await this.#nextResult();
  }

  command(...words: (string | number)[]): Promise<unknown> {
    return this.evaluate(`server.command(...${JSON.stringify(words)})`);
  }

  /** Returns the ID of the serving process. */
  async servingPid(): Promise<number> {
    return Number(/process_id:(\d+)/.exec(String(await this.command("INFO", "server")))![1]);
  }

  /** Lets the program reach its end without `close`, and returns its exit code. */
  async finish(): Promise<number> {
    this.child.writeInput("\n");
    return (await this.child.exited).code;
  }

  async #nextResult(): Promise<unknown> {
    const from = this.child.output.length;
    await this.child.waitForOutput(RESULT, undefined, from);
    const { value, error } = JSON.parse(RESULT.exec(this.child.output.slice(from))![0]);
    if (error !== undefined) throw new Error(error);
    return value;
  }
}
