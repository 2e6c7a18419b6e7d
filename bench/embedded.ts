// Benchmark: the takeover time, latency and memory of `openServer`, with the built package under each runtime.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { Redis } from "ioredis";
import type { Scope } from "../test/support/cleanup.ts";
import { Opener } from "../test/support/embed/opener.ts";
import { commandOf, type Runtime, RUNTIMES } from "../test/support/install/runtimes.ts";
import { run as runProcess } from "../test/support/process.ts";
import { ROOT, startRedis7 } from "../test/support/servers.ts";
import { tempDir } from "../test/support/temp.ts";
import { withScope } from "./load.ts";
import { type Findings, inTurns, median, type Options, selectRows, type Table } from "./report.ts";

const BATCH_KEYS = 1000;
/** While `globalThis.isBusy` is true, the application's thread computes for 10 of every 20 ms. */
const BUSY_HALF_THE_TIME = `void (function work() {
  for (const endAtMs = performance.now() + 10; globalThis.isBusy && performance.now() < endAtMs; );
  setTimeout(work, 10);
})()`;

type Sample = Record<string, number>;

export async function run(options: Options): Promise<Findings> {
  execFileSync(process.execPath, ["run", "build"], { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] });
  const runtimes = selectRows(
    RUNTIMES.map((name) => ({ name })),
    options,
  ).map(({ name }) => name);
  const samples = await inTurns(runtimes, options.rounds, (runtime) =>
    withScope((scope) => measure(scope, runtime, options)),
  );
  const figures: Sample = {};
  const rows = Object.keys(samples[0]?.[0] ?? {}).map((name) => {
    const values = samples.map((rounds) => median(rounds.map((sample) => sample[name]!)));
    for (const [i, runtime] of runtimes.entries()) figures[`${runtime}: ${name}`] = values[i]!;
    return [name].concat(values.map((value) => value.toFixed(value < 10 ? 2 : 0)));
  });
  const table: Table = {
    title: "openServer",
    note: `medians of ${options.rounds} rounds with ${keyCount(options)} keys of 64 bytes; memory is resident, beyond that of the runtime with node:net; lower is better`,
    columns: ["", ...runtimes],
    rows,
  };
  return { tables: rows.length > 0 ? [table] : [], figures };
}

const keyCount = ({ keys }: Options): number => Math.round(keys / 10);

async function measure(scope: Scope, runtime: Runtime, options: Options): Promise<Sample> {
  const dir = tempDir(scope);
  const serving = await measureMemory(scope, runtime, dir, options);
  const owner = new Opener(scope, { dir }, runtime);
  const client = connect(scope, await owner.url);
  const waiting = await measureMemory(scope, runtime, dir, options);
  await Promise.all([1, 2, 3].map(() => new Opener(scope, { dir }, runtime).url));
  for (let first = 0; first < keyCount(options); first += BATCH_KEYS)
    await Promise.all(
      Array.from({ length: BATCH_KEYS }, (_, i) => client.set(`key:${first + i}`, "x".repeat(64))),
    );

  const peer = connect(scope, `redis://127.0.0.1:${(await startRedis7(scope)).port}`);
  await peer.set("key:0", "x".repeat(64));
  await owner.evaluate(BUSY_HALF_THE_TIME);
  await measureP99Ms(client, options); // compiles the path of GET
  const sample: Sample = {};
  for (const state of ["idle", "busy"]) {
    await owner.evaluate(`globalThis.isBusy = ${state === "busy"}`);
    sample[`p99 of GET, ${state} application, ms`] = await measureP99Ms(client, options);
    sample[`p99 of redis-server beside the ${state} application, ms`] = await measureP99Ms(peer, options);
  }

  const killedAtMs = performance.now();
  owner.child.kill("SIGKILL");
  await once(client.stream, "close").catch(() => {});
  if ((await client.dbsize()) < keyCount(options)) throw new Error("the takeover has lost keys");
  return {
    "takeover after SIGKILL, ms": performance.now() - killedAtMs,
    ...sample,
    "importing the library, MiB": waiting.importedMib,
    "a waiting process, MiB": waiting.openedMib,
    "the serving process without keys, MiB": serving.openedMib,
  };
}

function connect(scope: Scope, url: string): Redis {
  const client = new Redis(url, { maxRetriesPerRequest: null, retryStrategy: () => 10 }).on(
    "error",
    () => {},
  );
  scope.defer(() => client.disconnect());
  return client;
}

/** Sends a GET every millisecond without waiting for the reply, so a stall counts once for each millisecond. */
async function measureP99Ms(client: Redis, { isQuick }: Options): Promise<number> {
  const latencies: Promise<number>[] = [];
  while (latencies.length < (isQuick ? 100 : 3000)) {
    const sentAtMs = performance.now();
    latencies.push(client.get("key:0").then(() => performance.now() - sentAtMs));
    await Bun.sleep(1);
  }
  return Float64Array.from(await Promise.all(latencies)).toSorted()[Math.floor(latencies.length * 0.99)]!;
}

/** Returns the growth of a new process. Each step is followed by a garbage collection and a pause. */
async function measureMemory(
  scope: Scope,
  runtime: Runtime,
  dir: string,
  { isQuick }: Options,
): Promise<Record<"importedMib" | "openedMib", number>> {
  const script = `${tempDir(scope)}/memory.mjs`;
  writeFileSync(
    script,
    `import "node:net";
    async function residentMib() {
      gc();
      await new Promise((resolve) => setTimeout(resolve, ${isQuick ? 0 : 1000}));
      return process.memoryUsage.rss() / 2 ** 20;
    }
    const baseMib = await residentMib();
    const library = ${JSON.stringify(`${ROOT}dist/index.js`)}; // Deno would load a literal path at its start
    const { openServer } = await import(library);
    const importedMib = (await residentMib()) - baseMib;
    await openServer(${JSON.stringify({ dir })});
    console.log(JSON.stringify({ importedMib, openedMib: (await residentMib()) - baseMib }));`,
  );
  return JSON.parse((await runProcess(commandOf(runtime, script, "gc"))).output);
}
