// The servers, documents and timing that the parts of `bun bench search` share.
import type { Scope } from "../../test/support/cleanup.ts";
import type { Argument } from "../../test/support/resp.ts";
import { feed, numbered } from "../feed.ts";
import { padded, processorMs } from "../load.ts";
import { deploy } from "../peers/index.ts";
import { SLOTMESH } from "../peers/products.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { rotate } from "../peers/statistics.ts";
import { singleNode } from "../peers/topologies.ts";

export const INDEX = "index";
export const PREFIX = "doc:";
/** The number of documents that share a tag, a word and a number. */
export const MATCHES = 10;

/** Starts slotmesh, with an index of the hashes under `prefix` if there is a schema. */
export async function deployOurs(
  scope: Scope,
  schema?: readonly Argument[],
  prefix = PREFIX,
): Promise<BenchedServer> {
  const server = await deploy(scope, singleNode, SLOTMESH);
  if (schema !== undefined)
    await server.admins[0]!.ok("FT.CREATE", INDEX, "PREFIX", 1, prefix, "SCHEMA", ...schema);
  return server;
}

export const DOCUMENT_SCHEMA = ["title", "TEXT", "group", "TAG", "rank", "NUMERIC"];

/** Writes `count` hashes. The documents of a group are far apart. */
export function feedDocuments(ports: readonly number[], count: number): Promise<void> {
  const groups = Math.floor(count / MATCHES);
  const request = (i: number): Argument[] => {
    const group = i % groups;
    return ["HSET", PREFIX + padded(i), "title", `common word${group}`, "group", `g${group}`, "rank", group];
  };
  return feed(ports, numbered(groups * MATCHES, request));
}

/** Returns the server's CPU time for some work, in microseconds. */
export async function serverUs({ pids }: BenchedServer, work: () => Promise<unknown>): Promise<number> {
  const beforeMs = processorMs(pids[0]!);
  await work();
  return (processorMs(pids[0]!) - beforeMs) * 1000;
}

/** Runs the measurements in interleaved rounds after a warm-up round, and returns the samples of each. */
export async function interleaved(
  measurements: readonly (() => Promise<number>)[],
  rounds: number,
): Promise<number[][]> {
  const samples = measurements.map((): number[] => []);
  for (let round = 0; round <= rounds; round++) {
    for (const [i, measure] of rotate([...measurements.entries()], round)) samples[i]!.push(await measure());
  }
  return samples.map((series) => series.slice(1));
}
