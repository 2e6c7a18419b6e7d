// The rows, servers and ratios that several groups share.
import type { Scope } from "../../test/support/cleanup.ts";
import { RANDOM } from "../generator/tracks.ts";
import { valueOf } from "../load.ts";
import type { Ratio, Row } from "../peers/groups.ts";
import { deploy } from "../peers/index.ts";
import { OURS, REDIS_SERVER, SLOTMESH } from "../peers/products.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { CPU, THROUGHPUT } from "../peers/tables.ts";
import { singleNode, type Topology } from "../peers/topologies.ts";

export const AGAINST_REDIS_SERVER: readonly Ratio[] = [
  { name: "ratio", metric: THROUGHPUT, subject: OURS, baseline: REDIS_SERVER.name },
  { name: "CPU ratio", metric: CPU, subject: OURS, baseline: REDIS_SERVER.name },
];

export const deployPair = (scope: Scope, topology: Topology = singleNode): Promise<BenchedServer[]> =>
  Promise.all([REDIS_SERVER, SLOTMESH].map((product) => deploy(scope, topology, product)));

/** For each pipeline depth, the number of requests in a run. */
type Depths = Readonly<Record<number, number>>;

export const SET: readonly string[] = ["SET", `key:${RANDOM}`, valueOf(0)];
const GET = ["GET", `key:${RANDOM}`];

export function atDepths(
  name: string,
  depths: Depths,
  row: Omit<Row, "name" | "pipeline" | "requests">,
): Row[] {
  return Array.from(Object.entries(depths), ([pipeline, requests]) => ({
    ...row,
    name: `${name} pipeline ${pipeline}`,
    pipeline: Number(pipeline),
    requests,
  }));
}

/** Returns rows for the keys that `fill` creates. */
export const setAndGet = (range: number, depths: Depths, more: Partial<Row> = {}): Row[] =>
  [SET, GET].flatMap((command) => atDepths(command[0]!, depths, { command, range, ...more }));
