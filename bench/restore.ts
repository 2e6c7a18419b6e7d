// Benchmark: `snapshot()`, `restore()` and `reset()` of the library under Node, with the data of a large fixture.
import { execFileSync } from "node:child_process";
import { ROOT } from "../test/support/servers.ts";
import { type Findings, median, type Options } from "./report.ts";

const KEYS = 10_000;
const CALLS_PER_ROUND = 7;

/** `start` is JavaScript that uses `library`. */
const HANDLES = [
  { name: "server", start: "library.startServer()" },
  { name: "3 masters with 3 replicas", start: "library.startCluster()" },
] as const;

/** `write` is the request for key number `i`. */
const DATA = [
  { name: "strings", write: `["SET", "key:" + i, "value:" + i]` },
  {
    name: "hashes",
    write: `["HSET", "key:" + i, "id", i, "name", "user " + i, "email", i + "@example.com"]`,
  },
] as const;

const STEPS = ["snapshot()", "restore()", "restore() again", "reset()"] as const;

interface Sample {
  readonly ms: number;
  /** CPU time of all threads. */
  readonly cpuMs: number;
}

type Samples = Record<(typeof STEPS)[number], readonly Sample[]>;

/** Measures in a new process. In the checkout, Node resolves `slotmesh` to dist/. */
function measure(start: string, write: string, calls: number): Samples {
  const program = `
    import * as library from "slotmesh";
    const handle = await ${start};
    for (let i = 0; i < ${KEYS}; i++) await handle.command(...${write});
    const samples = {};
    async function timed(step, work) {
      const [cpuAtStart, startedAtMs] = [process.cpuUsage(), performance.now()];
      const result = await work();
      const { user, system } = process.cpuUsage(cpuAtStart);
      (samples[step] ??= []).push({ ms: performance.now() - startedAtMs, cpuMs: (user + system) / 1000 });
      return result;
    }
    for (let call = 0; call < ${calls}; call++) {
      const seeded = await timed("snapshot()", handle.snapshot);
      await timed("restore()", () => handle.restore(seeded));
      await timed("restore() again", () => handle.restore(seeded));
      if ((await handle.command("DBSIZE")) !== ${KEYS}) throw new Error("the restore lost keys");
      await timed("reset()", handle.reset);
      await handle.restore(seeded);
    }
    await handle.stop();
    console.log(JSON.stringify(samples));`;
  const args = ["--input-type=module", "--eval", program];
  return JSON.parse(execFileSync("node", args, { cwd: ROOT, encoding: "utf8" })) as Samples;
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  execFileSync(process.execPath, ["run", "build"], { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] });
  const calls = isQuick ? 2 : rounds * CALLS_PER_ROUND;
  const figures: Record<string, number> = {};
  const rows = HANDLES.flatMap((handle) =>
    DATA.flatMap((data) => {
      const samples = measure(handle.start, data.write, calls);
      return STEPS.map((step) => {
        const title = `${handle.name}, ${data.name}: ${step}`;
        const times = samples[step].map(({ ms }) => ms);
        const cpuTimes = samples[step].map(({ cpuMs }) => cpuMs);
        figures[`${title}, ms`] = median(times);
        return [title, times[0]!.toFixed(1), median(times).toFixed(1), median(cpuTimes).toFixed(1)];
      });
    }),
  );
  const note = `${calls} calls each; restore() replaces ${KEYS} keys with as many; "again" reuses the snapshot`;
  const columns = ["", "first call", "median", "median CPU time"];
  return { tables: [{ title: `fixtures of ${KEYS} keys under Node, ms`, note, columns, rows }], figures };
}
