// Steps that the cluster stations share.
import { expect } from "bun:test";
import { clusterInfo, type NodeLine, untilAgreed, untilOk, untilReplicating } from "../../support/cluster.ts";
import { RoutedClient } from "../../support/clusters/routed-client.ts";
import { slotmesh } from "../../support/install/runtimes.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { run } from "../../support/process.ts";

/** CRC16 of `key`, modulo 16384. */
export const KEY_SLOT = 12_539;
/** A resharding takes the lowest slots of each master, so those have keys. */
const KEYS = [...tagsFor([0, 5461, 10_923], "key-"), ...Array.from({ length: 200 }, (_, i) => `key:${i}`)];

/** Runs a subcommand that changes a cluster, and confirms its plan. */
export async function runSlotmesh(...args: readonly (string | number)[]): Promise<void> {
  const { code, output } = await run([...slotmesh("bun"), ...args.map(String), "--yes"]);
  if (code !== 0) throw new Error(`slotmesh ${args.join(" ")} exited with ${code}:\n${output}`);
}

/** Waits until exactly these nodes form a cluster that serves requests, with every replica connected. */
export async function untilHealthy(ports: readonly number[]): Promise<NodeLine[]> {
  const nodes = await untilAgreed(ports);
  await untilOk(ports);
  await untilReplicating(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
  return nodes;
}

export async function expectSixNodes(port: number): Promise<void> {
  expect(await clusterInfo(port)).toMatchObject({
    cluster_state: "ok",
    cluster_slots_assigned: "16384",
    cluster_slots_ok: "16384",
    cluster_known_nodes: "6",
    cluster_size: "3",
  });
}

export async function writeKeys(port: number): Promise<void> {
  const client = new RoutedClient(port);
  for (const key of KEYS) expect(await client.ask("SET", key, key)).toBe("OK");
  await client.close();
}

/** Reads the keys of `writeKeys`. */
export async function expectKeys(port: number): Promise<void> {
  const client = new RoutedClient(port);
  for (const key of KEYS) expect(await client.ask("GET", key)).toBe(key);
  await client.close();
}
