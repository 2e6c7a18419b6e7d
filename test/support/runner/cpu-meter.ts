// Preloaded by the runner. Appends each test file's CPU time to the log that cpu-times.ts reads.
import { afterAll } from "bun:test";
import { appendFileSync, readFileSync } from "node:fs";

const MS_PER_TICK = 10;

/** The CPU time of the child processes that have exited, with their descendants. Only Linux reports it, and without daemons. */
function childrenMs(): number {
  if (process.platform !== "linux") return 0;
  const stat = readFileSync("/proc/self/stat", "utf8");
  // The fields after the command's name start with the third. `cutime` and `cstime` are the 16th and 17th.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[13]) + Number(fields[14])) * MS_PER_TICK;
}

const log = process.env["SLOTMESH_CPU_LOG"];
let reportedMs = 0;

// A preloaded hook runs after each file's own hooks, which stop the file's servers.
afterAll(() => {
  if (log === undefined) return;
  const { user, system } = process.cpuUsage();
  const totalMs = Math.round((user + system) / 1000) + childrenMs();
  appendFileSync(log, `${totalMs - reportedMs}\t${Bun.main}\n`);
  reportedMs = totalMs;
});
