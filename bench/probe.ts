// Measures a server's PING latency while a benchmark runs other work against it.
import { fileURLToPath } from "node:url";

export interface Waits {
  readonly worstMs: number;
  readonly p999Ms: number;
  readonly count: number;
}

/**
 * Sends PING in a loop from a child process (prober.ts) until `work` finishes. Returns the latency
 * statistics.
 * @param request an inline request with a short reply, to send instead of PING
 */
export async function waitsDuring(
  port: number,
  work: () => Promise<unknown>,
  request = "PING",
): Promise<Waits> {
  const file = fileURLToPath(new URL("prober.ts", import.meta.url));
  const prober = Bun.spawn([process.execPath, file, String(port), request], {
    stdin: "pipe",
    stdout: "pipe",
  });
  try {
    const output = prober.stdout.getReader();
    const first = Buffer.from((await output.read()).value ?? []).toString();
    if (first !== "ready\n") throw new Error(`the prober did not start: ${first}`);
    await work();
    await prober.stdin.end();
    const parts: Uint8Array[] = [];
    for (let part = await output.read(); !part.done; part = await output.read()) parts.push(part.value);
    return JSON.parse(Buffer.concat(parts).toString()) as Waits;
  } finally {
    prober.kill();
  }
}
