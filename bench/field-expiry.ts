// Benchmark: CPU time of the hash field expiry commands and memory per expiring field, compared with the
// installed peers (test/support/peers.ts).
import { Scope } from "../test/support/cleanup.ts";
import { hasPeer, PEERS, type PeerName } from "../test/support/peers.ts";
import { feed } from "./feed.ts";
import { measure, ourTarget, peerTarget, steadyBytes, type Target } from "./load.ts";
import { type Findings, median, type Options, selectRows, type Table, times } from "./report.ts";

type ServerName = PeerName | "slotmesh";
/** For each row, one figure per server. slotmesh is last. */
type Results = Map<string, number[]>;

interface Shape {
  readonly name: string;
  readonly fieldsPerHash: number;
}

const TINY: Shape = { name: "hashes of 1 field", fieldsPerHash: 1 };
const SMALL: Shape = { name: "hashes of 10 fields", fieldsPerHash: 10 };
const MEDIUM: Shape = { name: "hashes of 1000 fields", fieldsPerHash: 1000 };
const LARGE: Shape = { name: "one hash", fieldsPerHash: Infinity };

const VALUE = "value:0123456789";
/** The variants for other time units run the same code. */
const COMMANDS = [
  "HEXPIRE KEY 90000 FIELDS 1 FIELD",
  "HTTL KEY FIELDS 1 FIELD",
  "HGETEX KEY EX 90000 FIELDS 1 FIELD",
  `HSETEX KEY EX 90000 FIELDS 1 FIELD ${VALUE}`,
  "HPERSIST KEY FIELDS 1 FIELD",
  "HGETDEL KEY FIELDS 1 FIELD",
];

/** Formats a number like redis-benchmark's `__rand_int__`. */
const padded = (n: number): string => String(n).padStart(12, "0");

/** Yields requests that set every `stride`th of `count` fields, with various expiry times. */
function* fields({ fieldsPerHash }: Shape, count: number, stride = 1): Generator<string[]> {
  for (let i = 0; i < count; i += stride) {
    const [key, field] = [`h:${padded(Math.floor(i / fieldsPerHash))}`, `f:${padded(i % fieldsPerHash)}`];
    yield ["HSETEX", key, "EX", String(80_000 + ((i * 7919) % 3600)), "FIELDS", "1", field, VALUE];
  }
}

function start(scope: Scope, name: ServerName): Promise<Target> {
  return name === "slotmesh" ? ourTarget(scope) : peerTarget(scope, name);
}

async function withServers(
  names: readonly ServerName[],
  work: (targets: readonly Target[]) => Promise<unknown>,
): Promise<void> {
  const scope = new Scope();
  try {
    await work(await Promise.all(names.map((name) => start(scope, name))));
  } finally {
    await scope.close();
  }
}

async function bytesPerField({ port, pid }: Target, shape: Shape, count: number): Promise<number> {
  for (let i = 0; i < 100; i++) await feed(port, fields(shape, 1000)); // warms up the JIT and the buffers
  const before = await steadyBytes(pid);
  await feed(port, fields(shape, count));
  return ((await steadyBytes(pid)) - before) / (count - 1000);
}

/**
 * Sends `count` requests for random fields out of `count`: the first field of each small hash, or any field of the
 * large one. About two thirds of the HPERSIST and HGETDEL requests therefore change their field.
 */
async function processorUs(target: Target, shape: Shape, command: string, count: number): Promise<number> {
  const [key, field] = shape === LARGE ? [padded(0), "__rand_int__"] : ["__rand_int__", padded(0)];
  const words = command
    .replace("KEY", `h:${key}`)
    .replace(/FIELD\b/, `f:${field}`)
    .split(" ");
  await feed(target.port, fields(shape, count * strideOf(shape), strideOf(shape)));
  const flags = `-P 16 -c 50 -n ${count} -r ${count} --csv`.split(" ");
  return (await measure(target, ["redis-benchmark", ...flags, ...words], words[0]!)).processorUs;
}

const strideOf = (shape: Shape): number => (shape === LARGE ? 1 : shape.fieldsPerHash);

async function measureCpu(servers: readonly ServerName[], options: Options): Promise<Results> {
  const count = options.isQuick ? 20_000 : 250_000;
  const results: Results = new Map();
  for (const shape of [SMALL, LARGE]) {
    const rows = selectRows(
      COMMANDS.map((command) => ({ name: `${command.split(" ")[0]}, ${shape.name}`, command })),
      options,
    );
    if (rows.length === 0) continue;
    await withServers(servers, async (targets) => {
      for (const { port } of targets) await feed(port, fields(shape, count * strideOf(shape)));
      for (const { name, command } of rows) {
        const samples = targets.map((): number[] => []);
        for (let round = 0; round < options.rounds; round++)
          for (const [i, target] of targets.entries())
            samples[i]!.push(await processorUs(target, shape, command, count));
        results.set(name, samples.map(median));
      }
    });
  }
  return results;
}

async function measureMemory(servers: readonly ServerName[], options: Options): Promise<Results> {
  const count = options.isQuick ? 50_000 : 1_000_000;
  const shapes = options.isQuick ? [SMALL] : [TINY, SMALL, MEDIUM, LARGE];
  const results: Results = new Map();
  for (const shape of selectRows(
    shapes.map(({ name, fieldsPerHash }) => ({ name: `memory, ${name}`, fieldsPerHash })),
    options,
  )) {
    await withServers(servers, async (targets) =>
      results.set(
        shape.name,
        await Promise.all(targets.map((target) => bytesPerField(target, shape, count))),
      ),
    );
  }
  return results;
}

export async function run(options: Options): Promise<Findings> {
  const peers = PEERS.filter(hasPeer);
  const servers = [...peers, "slotmesh" as const];
  const figures: Record<string, number> = {};
  const tableOf = (title: string, results: Results): Table => ({
    title,
    note: "14-byte keys and fields, 16-byte values, cluster mode",
    columns: ["load", ...servers, ...peers.map((peer) => `${peer} / slotmesh`)],
    rows: Array.from(results, ([name, values]) => {
      for (const [i, server] of servers.entries()) figures[`${name}: ${server}`] = values[i]!;
      return [
        name,
        ...values.map((value) => value.toFixed(2)),
        ...peers.map((_, i) => times(values[i]! / values.at(-1)!)),
      ];
    }),
  });
  const tables = [
    tableOf("server CPU time per request at pipeline 16, microseconds", await measureCpu(servers, options)),
    tableOf("growth of resident memory per expiring field, bytes", await measureMemory(servers, options)),
  ];
  return { tables, figures };
}
