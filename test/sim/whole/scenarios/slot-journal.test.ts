// Slot changes (CLUSTER SETSLOT, ADDSLOTS, DELSLOTS) survive a crash right after the reply. The node records
// each change in a journal file before it replies, and rewrites nodes.conf a little later.
import { expect } from "bun:test";
import { journalOf } from "../../../../src/io/journal.ts";
import type { Argument } from "../../../support/resp.ts";
import { rootOf } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { CONFIG_SAVED_MS, killAndRestart, scenario, shutDown, start, startCluster } from "../steps.ts";

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

/** Returns the node's own slots from CLUSTER NODES, with importing and migrating slots last. */
async function slotsOf(server: Server): Promise<string[]> {
  return /^.*myself.*$/m
    .exec(String(await server.must("CLUSTER", "NODES")))![0]
    .split(" ")
    .slice(8);
}

scenario("a node that is killed right after its reply restarts with the slot change", async (sim) => {
  const cluster = await startCluster(sim, { masters: 2, directives: { "cluster-node-timeout": 15_000 } });
  const [server, { id }] = cluster.servers as [Server, Server];

  /** Sends one request per slot, then crashes the node. */
  async function change(
    slots: readonly number[],
    subcommand: string,
    words: readonly Argument[],
    expected: readonly string[],
  ): Promise<void> {
    await sim.sleep(CONFIG_SAVED_MS);
    for (const slot of slots) await server.must("CLUSTER", subcommand, slot, ...words);
    expect(await slotsOf(await killAndRestart(sim, server))).toEqual([...expected]);
  }

  const migrating = range(0, 199).map((slot) => `[${slot}->-${id}]`);
  const importing = range(9000, 9099).map((slot) => `[${slot}-<-${id}]`);
  const last = ["0-99", "200-349", "400-8191", ...importing];
  await change(range(0, 199), "SETSLOT", ["MIGRATING", id], ["0-8191", ...migrating]);
  await change(range(0, 99), "SETSLOT", ["STABLE"], ["0-8191", ...migrating.slice(100)]);
  await change(range(100, 199), "SETSLOT", ["NODE", id], ["0-99", "200-8191"]);
  await change(range(9000, 9099), "SETSLOT", ["IMPORTING", id], ["0-99", "200-8191", ...importing]);
  await change(range(300, 399), "DELSLOTS", [], ["0-99", "200-299", "400-8191", ...importing]);
  await change(range(300, 349), "ADDSLOTS", [], last);
  await shutDown(sim, server);
  const journal = journalOf(`${rootOf(server.host)}/nodes.conf`);
  expect(sim.disk.statSync(journal, { throwIfNoEntry: false })).toBeUndefined();
  expect(await slotsOf(await start(sim, server))).toEqual(last);
});
