// Preloaded by the runner. Appends each test file's CPU time and duration to the log that cpu-times.ts reads.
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
let reportedAtMs = 0;

// A preloaded hook runs after each file's own hooks, which stop the file's servers.
afterAll(() => {
  if (log === undefined) return;
  const { user, system } = process.cpuUsage();
  const totalMs = Math.round((user + system) / 1000) + childrenMs();
  const nowMs = Math.round(process.uptime() * 1000);
  appendFileSync(log, `${totalMs - reportedMs}\t${nowMs - reportedAtMs}\t${Bun.main}\n`);
  [reportedMs, reportedAtMs] = [totalMs, nowMs];
});
