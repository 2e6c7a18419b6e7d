// Simulation tests of a master that restarts before its failure is detected. The tests set
// `cluster-write-acks`, so a client gets its reply only after replicas have acknowledged the write. The
// restarted master has lost its in-memory data, so it asks its replicas for their offsets and lets a replica
// take over.
import { expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { startInSync, untilWriteAcked } from "./acked-chaos.ts";

setDefaultTimeout(120_000);

test("a restarted master does not wait for the replica of another master that has no slots", () => {
  const shards = startInSync(1, 3, 2);
  const { world } = shards;
  world.ask("s1", { type: "replicate", node: world.node("s0").id });
  world.run(2000);
  world.crash("m0");
  world.run(200);
  world.restart("m0");
  untilWriteAcked(shards, 0, 3000);
  expect(world.ownerOf(0)).toBe("r0");
});

test("a restarted master does not wait for a replica of its own former master that has no slots", () => {
  const shards = startInSync(2, 6, 3);
  const { world } = shards;
  for (const name of ["s1", "s2"]) world.ask(name, { type: "replicate", node: world.node("s0").id });
  world.run(3000);
  world.ask("s2", { type: "replicate", node: world.node("m0").id });
  world.run(3000);
  world.ask("s2", { type: "failover", how: "normal" });
  world.run(8000);
  expect(world.ownerOf(0)).toBe("s2");
  world.crash("s2");
  world.run(200);
  world.restart("s2");
  untilWriteAcked(shards, 0, 3000);
});

test("a shard recovers when its new master restarts after only one replica has synchronized with it", () => {
  const shards = startInSync(2, 9);
  const { world } = shards;
  const replicas = ["r0", "r3", "r6"];
  const hasWon = (name: string): boolean => isMaster(world.node(name).machine.state.myself);
  world.crash("m0");
  world.runUntil(() => replicas.some(hasWon), 20_000);
  const winner = world.node(replicas.find(hasWon)!);
  const [synced, unsynced] = replicas.filter((name) => !hasWon(name)).map((name) => world.node(name));
  world.cut(winner.name, unsynced!.name);
  world.runUntil(() => synced!.following === winner.id && synced!.fullSync === "complete", 3000);
  world.crash(winner.name); // before the master has announced to the cluster which replicas are in sync
  world.run(200);
  world.heal();
  for (const name of [winner.name, "m0"]) world.restart(name);
  untilWriteAcked(shards, 0, 10_000);
});

test.each(["restarts immediately", "stays down"])(
  "the only replica takes over right after a full sync when its master crashes and %s",
  (outcome) => {
    const shards = startInSync(1, 3);
    const { world, streams } = shards;
    const replica = world.node("r0");
    streams.overrun(replica);
    world.runUntil(() => replica.fullSync === "complete", 3000);
    world.crash("m0"); // before m0 has announced to the cluster that r0 is in sync again
    if (outcome === "restarts immediately") world.restart("m0");
    world.runUntil(() => isMaster(replica.machine.state.myself), 5000);
    expect(streams.unrecoverable).toBe(0);
  },
);
