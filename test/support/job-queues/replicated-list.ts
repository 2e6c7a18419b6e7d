// Replays the pushes and pops that a replica receives for one list of jobs. This distinguishes a job that the
// server has lost from a job that a worker has removed.
import { plain } from "../resp.ts";
import type { Server } from "../servers.ts";

const END = "end-of-history";

/**
 * Starts MONITOR on a replica while the list is empty. Workers send only blocking pops, which replicate as LPOP and
 * RPOP, so pops after the replica's promotion are not included.
 * @returns a function that returns the jobs which workers have popped from the replica's master
 */
export async function watchPops(replica: Server, list: string): Promise<() => Promise<Set<string>>> {
  const monitor = await replica.connect();
  await monitor.ok("MONITOR");
  return async () => {
    await (await replica.connect()).must("ECHO", END);
    const jobs: string[] = [];
    const popped = new Set<string>();
    for (let line = ""; !line.includes(END); line = String(plain((await monitor.read()).value))) {
      const [, side, action, key] = /\] "([LR])(PUSH|POP)" "(.*?)"/i.exec(line) ?? [];
      if (key !== list) continue;
      const isLeft = side!.toUpperCase() === "L";
      if (action!.toUpperCase() === "POP") popped.add((isLeft ? jobs.shift() : jobs.pop())!);
      else jobs.splice(isLeft ? 0 : jobs.length, 0, /job-\d+/.exec(line)![0]);
    }
    return popped;
  };
}
