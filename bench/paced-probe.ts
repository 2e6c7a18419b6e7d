// Runs the open-loop latency probe (paced-prober.ts) in a child process, and reads its figures.
import { fileURLToPath } from "node:url";
import type { Scope } from "../test/support/cleanup.ts";

export interface PacedWaits {
  readonly p999Ms: number;
  readonly worstMs: number;
  readonly workMs: number;
}

export class PacedProber {
  readonly #output;

  private constructor(private readonly child: Bun.Subprocess<"pipe", "pipe">) {
    this.#output = child.stdout.getReader();
  }

  static async start(scope: Scope, servers: readonly { port: number; pid: number }[]): Promise<PacedProber> {
    const file = fileURLToPath(new URL("paced-prober.ts", import.meta.url));
    const words = servers.flatMap(({ port, pid }) => [String(port), String(pid)]);
    const child = Bun.spawn([process.execPath, file, ...words], {
      stdin: "pipe",
      stdout: "pipe",
    });
    scope.defer(() => child.kill());
    const prober = new PacedProber(child);
    await prober.#line();
    return prober;
  }

  /** Returns each server's latencies since the previous call. */
  async waits(): Promise<readonly PacedWaits[]> {
    this.child.stdin.write("\n");
    await this.child.stdin.flush();
    return JSON.parse(await this.#line()) as readonly PacedWaits[];
  }

  async #line(): Promise<string> {
    let text = "";
    while (!text.endsWith("\n")) {
      const { done, value } = await this.#output.read();
      if (done) throw new Error(`the prober exited: ${text}`);
      text += Buffer.from(value).toString();
    }
    return text;
  }
}
