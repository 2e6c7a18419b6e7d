// Reads everything in a vector set except its graph, which differs between two correct servers.
import type { Client } from "../client.ts";
import { type Argument, plain, printable, type Value } from "../resp.ts";

/** The fields of VINFO that depend on the graph or on the server's history. */
export const GRAPH_FIELDS: readonly string[] = ["max-level", "vset-uid", "hnsw-max-node-uid"];

export function leavesOf(value: Value): Value[] {
  if ("items" in value) return value.items.flatMap(leavesOf);
  return "pairs" in value ? value.pairs.flat().flatMap(leavesOf) : [value];
}

/** Keeps the bytes of a bulk string. */
export const textOf = (value: Value): string =>
  "bytes" in value ? value.bytes.toString("latin1") : String(plain(value));

/** Returns a line with the settings, and a line for each element with its stored vector and its attributes. */
export async function contentsOf(client: Client, key: Argument): Promise<string[]> {
  const [info, range] = await client.mustAll([
    ["VINFO", key],
    ["VRANGE", key, "-", "+"],
  ]);
  const settings = leavesOf(info!.value)
    .map(textOf)
    .filter((_, i, all) => !GRAPH_FIELDS.includes(all[i - 1]!));
  const elements = leavesOf(range!.value).map((leaf) => Buffer.from(textOf(leaf), "latin1"));
  const [vectors, attributes] = [
    await client.mustAll(elements.map((element) => ["VEMB", key, element, "RAW"])),
    await client.mustAll(elements.map((element) => ["VGETATTR", key, element])),
  ];
  const lineOf = (element: Buffer, i: number): string =>
    printable(Buffer.concat([element, vectors[i]!.raw, attributes[i]!.raw]), Infinity);
  return [settings.join(" "), ...elements.map(lineOf)];
}
