// Benchmark: CPU time of the hash field expiry commands and memory per expiring field, compared with the installed
// peers that have these commands.
import { numbered, type RequestOf } from "../feed.ts";
import { RANDOM } from "../generator/tracks.ts";
import { padded, withScope } from "../load.ts";
import { measureShapes, type Shape } from "../memory.ts";
import { measureRows, presentRows, type Row } from "../peers/groups.ts";
import { deploy } from "../peers/index.ts";
import { installedProducts, OURS, REDIS_SERVER } from "../peers/products.ts";
import { QUICK_DIVISOR } from "../peers/rounds.ts";
import { CPU } from "../peers/tables.ts";
import { singleNode } from "../peers/topologies.ts";
import { type Findings, mergeFindings, type Options, selectRows } from "../report.ts";

const REQUESTS = 250_000;
const VALUE = "value:0123456789";
/** The variants for other time units run the same code. */
const COMMANDS = [
  "HEXPIRE KEY 90000 FIELDS 1 NAME",
  "HTTL KEY FIELDS 1 NAME",
  "HGETEX KEY EX 90000 FIELDS 1 NAME",
  `HSETEX KEY EX 90000 FIELDS 1 NAME ${VALUE}`,
  "HPERSIST KEY FIELDS 1 NAME",
  "HGETDEL KEY FIELDS 1 NAME",
];

/** Sets the i-th field, with various expiry times. */
const fieldOf =
  (perHash: number): RequestOf =>
  (i) => {
    const [key, field] = [`h:${padded(Math.floor(i / perHash))}`, `f:${padded(i % perHash)}`];
    return ["HSETEX", key, "EX", 80_000 + ((i * 7919) % 3600), "FIELDS", 1, field, VALUE];
  };

/**
 * The requests pick random fields out of `range`: the first field of each small hash, or any field of the large one.
 * A run has `range` requests, so about two thirds of the HPERSIST and HGETDEL requests change their field.
 */
function rowsOf(shape: string, perHash: number, range: number): Row[] {
  const [stride, key, field] = perHash === Infinity ? [1, padded(0), RANDOM] : [perHash, RANDOM, padded(0)];
  const data: Row["data"] = () => numbered(range * stride, fieldOf(perHash));
  const refill: Row["refill"] = () => numbered(range, (i) => fieldOf(perHash)(i * stride));
  return COMMANDS.map((template) => {
    const command = template.replace("KEY", `h:${key}`).replace("NAME", `f:${field}`).split(" ");
    return {
      name: `${command[0]}, ${shape}`,
      command,
      pipeline: 16,
      requests: REQUESTS,
      range,
      data,
      refill,
    };
  });
}

const SHAPES: readonly Shape[] = Object.entries({
  "hashes of 1 field": 1,
  "hashes of 10 fields": 10,
  "hashes of 1000 fields": 1000,
  "one hash": 1_000_000,
}).map(([name, itemsPerKey]) => ({
  name: `memory, ${name}`,
  scale: 1,
  create: fieldOf(itemsPerKey),
  itemsPerKey,
}));

export async function run(options: Options): Promise<Findings> {
  const products = installedProducts().filter(({ name }) => !name.startsWith(REDIS_SERVER.name));
  const range = options.isQuick ? REQUESTS / QUICK_DIVISOR : REQUESTS;
  const rows = [...rowsOf("hashes of 10 fields", 10, range), ...rowsOf("one hash", Infinity, range)];
  const results = await withScope(async (scope) => {
    const servers = await Promise.all(products.map((product) => deploy(scope, singleNode, product)));
    return measureRows(servers, selectRows(rows, options), options);
  });
  const cpu = presentRows(results, {
    title: "hash field expiry",
    note: "14-byte keys and fields, 16-byte values, cluster mode on, pipeline 16",
    metrics: [CPU],
    ratios: products
      .slice(1)
      .map(({ name }) => ({ name: `CPU ratio to ${name}`, metric: CPU, subject: OURS, baseline: name })),
  });
  const shapes = selectRows(options.isQuick ? SHAPES.slice(1, 2) : SHAPES, options);
  return mergeFindings([cpu, await measureShapes(products, shapes, options.isQuick ? 50_000 : 1_000_000)]);
}
