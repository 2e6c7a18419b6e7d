// Benchmark: startup time of a single server, a multi-process cluster and an in-process cluster, and of the
// library under Node.
import { type ClusterOptions, startCluster } from "../src/embed/index.ts";
import type { Scope } from "../test/support/cleanup.ts";
import { Client } from "../test/support/client.ts";
import { eventually } from "../test/support/eventually.ts";
import { freePort, freePortRun } from "../test/support/ports.ts";
import { spawn } from "../test/support/process.ts";
import { MAIN, redisCli } from "../test/support/servers.ts";
import { tempDir } from "../test/support/temp.ts";
import { compareFirstStarts } from "./first-start.ts";
import { compareInterception } from "./interception.ts";
import { withScope } from "./load.ts";
import { type Findings, median, type Options } from "./report.ts";

const SHAPE = { masters: 3, replicas: 1 };
const NODES = SHAPE.masters * (1 + SHAPE.replicas);

/** Starts a server process and waits for its first PONG. */
async function server(scope: Scope): Promise<void> {
  const port = await freePort();
  spawn(scope, [process.execPath, MAIN, "server", "--port", String(port), "--dir", tempDir(scope)]);
  const answers = async (): Promise<boolean> => {
    const client = await Client.open(port);
    const pong = await client.ask("PING");
    client.close();
    return pong === "PONG";
  };
  await eventually(answers, "PONG");
}

/** Runs `slotmesh cluster` and waits for its node table, which it prints when the cluster is ready. */
async function cluster(scope: Scope): Promise<void> {
  const first = await freePortRun(NODES);
  const shape = Object.entries(SHAPE).flatMap(([flag, value]) => [`--${flag}`, String(value)]);
  const args = [MAIN, "cluster", ...shape, "--port", String(first), "--dir", tempDir(scope)];
  const child = spawn(scope, [process.execPath, ...args], { group: true });
  const last = String(first + NODES - 1);
  const isTablePrinted = (): boolean =>
    (child.output.match(/\breplica\b(?! of)/g)?.length ?? 0) >= SHAPE.masters && child.output.includes(last);
  await eventually(isTablePrinted, "the node table");
  const checked = await redisCli(["--cluster", "check", `127.0.0.1:${first}`]);
  if (!checked.includes("[OK] All 16384 slots covered."))
    throw new Error(`the node table was printed before the cluster was ready:\n${checked}`);
}

const embedded =
  (shape: ClusterOptions) =>
  async (scope: Scope): Promise<void> => {
    const started = await startCluster(shape);
    scope.defer(() => started.stop());
  };

const CASES = [
  ["server answers PING", server],
  [`cluster of ${NODES} processes, in step`, cluster],
  [`startCluster() of ${NODES} nodes, in step`, embedded(SHAPE)],
  ["startCluster() of 60 nodes, in step", embedded({ masters: 30, replicas: 1 })],
] as const;

export async function run(options: Options): Promise<Findings> {
  const { rounds } = options;
  const figures: Record<string, number> = {};
  const rows: (string | number)[][] = [];
  for (const [name, start] of CASES) {
    const times: number[] = [];
    for (let round = 0; round < rounds; round++) {
      await withScope(async (scope) => {
        const startedAtMs = performance.now();
        await start(scope);
        times.push(performance.now() - startedAtMs);
      });
    }
    figures[`${name}, ms`] = median(times);
    rows.push([name, ...[Math.min(...times), median(times), Math.max(...times)].map((ms) => Math.round(ms))]);
  }
  const note = `${rounds} starts each; the cluster's figure includes a redis-cli --cluster check, some 50 ms`;
  return {
    tables: [
      { title: "startup time, ms", note, columns: ["", "least", "median", "most"], rows },
      compareFirstStarts(options, figures),
      ...(await compareInterception(options, figures)),
    ],
    figures,
  };
}
