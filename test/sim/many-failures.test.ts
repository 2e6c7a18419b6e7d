// Many masters of a large cluster die in the same moment: all learn of it, and the bus is not flooded with the news.
import { expect, setDefaultTimeout, test } from "bun:test";
import { FIRST_TELLERS } from "../../src/cluster/gossip/failures.ts";
import { hasFailed } from "../../src/cluster/node.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

// Virtual time is cheap, but not free on a busy machine.
setDefaultTimeout(120_000);

const TIMEOUT_MS = 2000;

test("each failure is told by a few nodes, not by all to all", () => {
  const world = new World({ seed: 1, masters: 20, replicas: 20, nodeTimeoutMs: TIMEOUT_MS, compact: true });
  const dead = world.nodes.slice(0, 6).map(({ name, id }) => ({ name, id }));
  for (const { name } of dead) world.crash(name);
  const living = world.nodes.filter(({ running }) => running);
  const knows = ({ machine: { state } }: SimNode): boolean =>
    dead.every(({ id }) => hasFailed(state.nodes.get(id)!));
  world.runUntil(() => living.every(knows), TIMEOUT_MS + 250);
  world.runUntil("agreed", 1000);
  world.run(1000); // whoever waits for its turn has had it
  const sent = (type: "fail" | "authRequest"): number =>
    living.reduce((sum, { machine }) => sum + (machine.state.sent.get(type) ?? 0), 0);
  // A candidate says FAIL before each request for a vote.
  const broadcasts = (sent("fail") - sent("authRequest")) / (living.length - 1);
  expect(broadcasts).toBeWithin(dead.length, dead.length * FIRST_TELLERS + 1);
});
