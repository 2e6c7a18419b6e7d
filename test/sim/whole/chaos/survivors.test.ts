// A cluster without one node is healthy only when the other nodes have taken over that node's slots.
import { expect } from "bun:test";
import { untilSolved } from "../cluster.ts";
import { scenario, startCluster } from "../steps.ts";
import { Outage } from "./outage.ts";
import { Survivors } from "./survivors.ts";

for (const kind of ["killed", "frozen", "cut off"] as const)
  scenario(`a cluster is healthy again after it has replaced a master that stays ${kind}`, async (sim) => {
    const cluster = await startCluster(sim, { replicas: 1 });
    const survivors = new Survivors(cluster);
    survivors.giveUp(new Outage(cluster, [], cluster.servers[0]!, kind).server);
    expect(await survivors.agreementProblem()).toContain("without n1");
    await untilSolved(sim, 10_000, () => survivors.healthProblem());
    expect(await cluster.agreementProblem()).toContain("knows 6 of 5 nodes");
  });
