// The copies of a vector set may have different graphs. They must have the same digest, and all must find their elements.
import "../../support/debug-engine.ts";
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { slotOf } from "../../support/load/slots.ts";
import type { Argument } from "../../support/resp.ts";
import { ROOT } from "../../support/servers.ts";
import { ModelSet, type Requester, VARIANTS } from "../../support/vector-sets/model.ts";
import {
  attachReplica,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
} from "../whole/steps.ts";

/** VSIM does not use the graph of a set with up to 1000 elements. */
const GRAPH_SIZE = 1200;
const RECALL = 0.95;

async function send(server: Requester, requests: readonly Argument[][]): Promise<void> {
  await Promise.all(requests.map((request) => server.must(...request)));
}

const changesOf = (set: ModelSet) => [...set.remove(5), ...set.add(5), ...set.update(5), ...set.regroup(5)];

scenario("the manual's example has the replies that it shows", async (sim) => {
  const server = await startStandalone(sim, 1);
  const example = readFileSync(`${ROOT}docs/developers/vector-sets.md`, "utf8").split("```")[1]!;
  for (const line of example.trim().split("\n")) {
    const [request, reply] = line.split(/ {2,}/) as [string, string];
    const words = Array.from(request.matchAll(/'(.*?)'|\S+/g), ([word, quoted]) => quoted ?? word);
    expect([await server.must(...words)].flat().join(", "), request).toBe(reply);
  }
});

scenario("a replica and a restart keep every kind of write", async (sim) => {
  const master = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  const replica = await startStandalone(sim, 2);
  const sets = VARIANTS.map((variant) => new ModelSet(sim.random, variant));
  for (const set of sets) await send(master, set.add(40));
  await attachReplica(sim, replica, master);
  for (let round = 0; round < 4; round++) {
    await send(master, sets.flatMap(changesOf));
    if (round === 1) await master.must("BGREWRITEAOF");
    await untilCaughtUp(sim, replica, master);
    expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.must("DEBUG", "DIGEST"));
  }
  const digest = await master.must("DEBUG", "DIGEST");
  await killAndRestart(sim, master);
  expect(await master.must("DEBUG", "DIGEST")).toBe(digest);
});

scenario("a set that changes during an atomic migration arrives with a usable graph", async (sim) => {
  const { servers } = await startCluster(sim, { masters: 2 });
  const reference = await startStandalone(sim, 9);
  const set = new ModelSet(sim.random, VARIANTS[0]!);
  const [target, owner] = slotOf(set.key) < 8192 ? servers.toReversed() : servers;
  const additions = set.add(GRAPH_SIZE).map((request) => request.concat("EF", 40));
  await Promise.all([send(owner!, additions), send(reference, additions)]);
  const progress = { isDone: false, rounds: 0 };
  const migration = migrateSlot(sim, owner!, target!, slotOf(set.key)).then(() => (progress.isDone = true));
  for (; !progress.isDone; progress.rounds++)
    for (const request of [...set.remove(1), ...set.update(1), ...set.add(1)]) {
      const reply = await owner!.call(...request);
      const answer = String(reply).startsWith("-MOVED") ? await target!.must(...request) : reply;
      expect(answer).toEqual(await reference.must(...request));
    }
  await migration;
  expect(progress.rounds).toBeGreaterThan(1);
  const digest = ["DEBUG", "DIGEST-VALUE", set.key];
  expect(await target!.must(...digest)).toEqual(await reference.must(...digest));
  expect(await set.graphRecall(target!)).toBeGreaterThan(RECALL);
});
