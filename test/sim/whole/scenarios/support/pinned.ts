// A testbed with pinned databases. With three masters, m0 has databases 1 and 4, m1 has 2, and m2 has 3.
import { pinnedSlotOf } from "../../../../../src/engine/pinned-slots.ts";
import type { Connection } from "../../connection.ts";
import { Export } from "./atomic-migration.ts";
import type { Layout, Testbed } from "./testbed.ts";

export const SLOT = pinnedSlotOf(1)!;

export const pinned = (replicas: readonly number[], directives: Layout["directives"] = {}): Layout => ({
  replicas,
  directives: { "cluster-pinned-databases": "yes", ...directives },
});

export async function select(bed: Testbed, name: string, database = 1): Promise<Connection> {
  const connection = bed.server(name).connect();
  await connection.must("SELECT", database);
  return connection;
}

/** Sends requests, which commas separate, in one write. */
export const run = (connection: Connection, lines: string) =>
  connection.pipeline(lines.split(", ").map((line) => line.split(" ")));

export const fill = (connection: Connection, count: number) =>
  connection.mustAll(Array.from({ length: count }, (_, n) => ["SET", `key:${n}`, n]));

/** Counts a node's keys in all databases, including the staging databases. */
export const totalKeys = (bed: Testbed, name: string): number =>
  bed.server(name).node!.keys.databases.total();

export async function moveDatabase(bed: Testbed, from: string, to: string): Promise<void> {
  const { phase, message } = await (await Export.start(bed, from, to, [SLOT])).result();
  if (phase !== "done") throw new Error(message);
  await bed.untilAgreed(5000);
}
