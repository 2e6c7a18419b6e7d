// Tests that the two cluster bus formats are equivalent. Clusters that use slotmesh's compact frames, Redis's
// frames or a mix must reach the same final state. Message timing may differ, because two nodes with compact
// frames share one connection instead of two.
import { expect, test } from "bun:test";
import { formatNodesConf } from "../../src/cluster/nodes-conf.ts";
import { variants } from "../support/repetitions.ts";
import { World } from "./world.ts";

const SEEDS = variants([1, 2, 3], 0);

/**
 * Matches the timing-dependent fields of a nodes.conf line: ping-sent, pong-received and link state. Captures
 * the config epoch.
 */
const TIMING_FIELDS = / \d+ \d+ (\d+) (?:dis)?connected/g;

/** Matches the variables of the in-sync lists, which a redis-server does not have. */
const IN_SYNC_VARIABLES = / (?:record|voters)-\S+ \d+/g;

/**
 * Runs a scenario with a broken link, a one-way partition and a master crash. Returns each node's final
 * nodes.conf and the total bytes sent.
 */
function runScenario(seed: number, compact: boolean | undefined): { end: readonly string[]; bytes: number } {
  const format = compact === undefined ? {} : { compact };
  const world = new World({ seed, masters: 4, replicas: 4, spares: 1, delayMs: [1, 30], ...format });
  world.breakLink();
  world.cut("m1", "m2");
  world.run(3000);
  world.crash("m0");
  world.run(8000);
  world.heal();
  world.restart("m0");
  world.runUntil("agreed", 30_000);
  world.run(10_000);
  const end = world.nodes.map(({ machine }) =>
    formatNodesConf(machine.state).replace(TIMING_FIELDS, " $1").replace(IN_SYNC_VARIABLES, ""),
  );
  return { end: end.map((text) => text.split("\n").toSorted().join("\n")), bytes: world.sentBytes };
}

test.each(SEEDS)(
  "all bus formats reach the same state, and compact frames use fewer bytes, seed %d",
  (seed) => {
    const [redis, compact, mixed] = [false, true, undefined].map((format) => runScenario(seed, format));
    expect(compact!.end).toEqual(redis!.end);
    expect(mixed!.end).toEqual(redis!.end);
    expect(compact!.bytes).toBeLessThan(mixed!.bytes);
    expect(mixed!.bytes).toBeLessThan(redis!.bytes);
  },
);
