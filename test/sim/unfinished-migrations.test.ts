// Simulation tests of unfinished key-by-key migrations combined with ownership changes and failovers. No node
// may delete keys that `redis-cli --cluster fix` still needs, and the nodes must agree on slot owners even if
// that command is never run.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { parseRequest } from "../../src/cluster/requests/request.ts";
import { World } from "./world.ts";

setDefaultTimeout(120_000);

const SLOT = 5;
const FAILOVER_MS = 3500;
const PROPAGATION_MS = 3000;

/**
 * Runs a CLUSTER subcommand on a node and expects success. A word such as `$m0` is replaced by that node's
 * ID.
 */
function runCluster(world: World, name: string, line: string): void {
  const [subcommand = "", ...words] = line.split(" ");
  const args = words.map((word) => (word.startsWith("$") ? world.node(word.slice(1)).id : word));
  const request = parseRequest(subcommand, args);
  if (request === undefined || "error" in request) throw new Error(`invalid CLUSTER subcommand: ${line}`);
  expect(Object.keys(world.ask(name, request)), line).toEqual(["status"]);
}

const importsFrom = (world: World, name: string): string | undefined =>
  world.nameOf(world.node(name).machine.state.slots.importing.get(SLOT));
const isOkEverywhere = (world: World): boolean =>
  world.nodes.every(({ running, machine }) => !running || machine.state.ok);

/**
 * Gives m0 keys in the slot, then forces m1 to own the slot, like the first step of `redis-cli --cluster
 * fix`.
 */
function forceClaim(world: World): void {
  world.node("m0").keys.set(SLOT, 3);
  runCluster(world, "m1", `delslots ${SLOT}`);
  runCluster(world, "m1", `addslots ${SLOT}`);
  runCluster(world, "m1", "bumpepoch");
}

describe("a node that loses a slot in which it has keys", () => {
  test("is not notified immediately by the new owner", () => {
    const world = new World({ seed: 1, masters: 3, nodeTimeoutMs: 15_000 });
    const before = world.sentMessages;
    forceClaim(world);
    expect(world.sentMessages).toBe(before);
    expect(world.node("m0").machine.state.slots.owner(SLOT)?.id).toBe(world.node("m0").id);
    world.runUntil("agreed", 10_000);
    expect(world.ownerOf(SLOT)).toBe("m1");
  });

  test("keeps the keys and marks the slot as importing, because they may be the only copy", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = new World({ seed, masters: 3 });
      forceClaim(world);
      world.runUntil("agreed", PROPAGATION_MS);
      world.run(5000);
      expect(world.node("m0").keys.get(SLOT)).toBe(3);
      expect(importsFrom(world, "m0")).toBe("m1");
    }
  });

  test("deletes the keys after a delay if it was down when it lost the slot", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = restartAfterLosingSlot(seed);
      expect(world.node("m0").keys.get(SLOT)).toBe(3);
      world.run(3000);
      expect(world.node("m0").keys.has(SLOT)).toBe(false);
      expect(importsFrom(world, "m0")).toBeUndefined();
    }
  });

  test("keeps the keys if an operator sets the slot to importing", () => {
    const world = new World({ seed: 1, masters: 3 });
    forceClaim(world);
    world.runUntil("agreed", PROPAGATION_MS);
    runCluster(world, "m0", `setslot ${SLOT} node $m1`);
    runCluster(world, "m0", `setslot ${SLOT} importing $m1`);
    world.run(10_000);
    expect(world.node("m0").keys.get(SLOT)).toBe(3);
    expect(world.ownerOf(SLOT)).toBe("m1");
  });

  /**
   * Returns a cluster in which m0 lost the slot while it was down, and has since restarted and learned of the
   * loss.
   */
  function restartAfterLosingSlot(seed: number): World {
    const world = new World({ seed, masters: 3 });
    world.crash("m0");
    forceClaim(world);
    world.run(1000);
    world.restart("m0");
    world.runUntil("agreed", PROPAGATION_MS);
    return world;
  }

  test("does not count a pause towards the deletion delay, so a pending operator command can keep the keys", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = restartAfterLosingSlot(seed);
      world.run(1000);
      world.pause("m0");
      world.run(1900);
      world.resume("m0");
      world.run(200);
      expect(world.node("m0").keys.get(SLOT)).toBe(3);
      runCluster(world, "m0", `setslot ${SLOT} importing $m1`);
      world.run(10_000);
      expect(world.node("m0").keys.get(SLOT)).toBe(3);
    }
  });

  test("keeps the keys while the slot is unassigned and after it is claimed again", () => {
    const world = restartAfterLosingSlot(1);
    world.partition(["m0"]); // otherwise the owner would claim the slot again at once
    world.run(100);
    runCluster(world, "m0", `delslots ${SLOT}`);
    world.run(3000);
    expect(world.node("m0").machine.state.slots.owner(SLOT) === undefined).toBe(true);
    expect(world.node("m0").keys.get(SLOT)).toBe(3);
    world.heal();
    world.runUntil("agreed", 10_000);
    world.run(5000);
    expect(world.node("m0").keys.get(SLOT)).toBe(3);
    expect(importsFrom(world, "m0")).toBe("m1");
  });

  test("keeps the keys if it gets the slot back", () => {
    const world = new World({ seed: 1, masters: 3 });
    forceClaim(world);
    world.runUntil("agreed", PROPAGATION_MS);
    runCluster(world, "m0", `delslots ${SLOT}`);
    runCluster(world, "m0", `addslots ${SLOT}`);
    runCluster(world, "m0", "bumpepoch");
    world.run(10_000);
    expect(world.ownerOf(SLOT)).toBe("m0");
    expect(world.node("m0").keys.get(SLOT)).toBe(3);
  });

  test("does not delete the keys itself after it becomes a replica", () => {
    const world = new World({ seed: 1, masters: 3, replicas: 3 });
    world.node("r0").keys.set(SLOT, 3);
    forceClaim(world);
    world.runUntil("agreed", PROPAGATION_MS);
    world.runUntil(() => world.node("r0").machine.state.slots.unverified.size === 0, PROPAGATION_MS);
    runCluster(world, "r0", "failover takeover");
    world.runUntil(() => !isMaster(world.node("m0").machine.state.myself), PROPAGATION_MS);
    world.run(5000);
    expect(world.node("m0").keys.get(SLOT)).toBe(3);
  });
});

describe("a master that was assigned a slot manually", () => {
  const GIVEN = 16_000;
  const OFFSETS = Array.from({ length: 25 }, (_, i) => i * 50);

  /** Gives m0 keys of its own, forces it to own one of m2's slots, and runs for `offsetMs`. */
  function give(offsetMs: number): World {
    const world = new World({ seed: 1 + offsetMs, masters: 3, replicas: 3 });
    for (const name of ["m0", "r0"]) world.node(name).keys.set(SLOT, 3);
    for (const line of [`delslots ${GIVEN}`, `addslots ${GIVEN}`, "bumpepoch"]) runCluster(world, "m0", line);
    world.run(offsetMs);
    return world;
  }

  test("transfers that slot with its other slots in a manual failover, however soon the failover follows", () => {
    for (const offsetMs of OFFSETS) {
      const world = give(offsetMs);
      runCluster(world, "r0", "failover");
      world.runUntil(() => isMaster(world.node("r0").machine.state.myself), FAILOVER_MS);
      world.runUntil("agreed", PROPAGATION_MS);
      expect([world.ownerOf(SLOT), world.ownerOf(GIVEN)]).toEqual(["r0", "r0"]);
      expect(isMaster(world.node("m0").machine.state.myself)).toBe(false);
    }
  });
});

describe("a node that imports a slot", () => {
  function open(seed: number): World {
    const world = new World({ seed, masters: 3, replicas: 3 });
    runCluster(world, "m1", `setslot ${SLOT} importing $m0`);
    runCluster(world, "m0", `setslot ${SLOT} migrating $m1`);
    return world;
  }

  test("imports from the promoted replica after the source crashes", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = open(seed);
      world.crash("m0");
      world.runUntil(() => isMaster(world.node("r0").machine.state.myself), FAILOVER_MS);
      world.runUntil("agreed", 1000);
      expect(world.ownerOf(SLOT)).toBe("r0");
      expect(importsFrom(world, "m1")).toBe("r0");
      expect(isOkEverywhere(world)).toBe(true);
      world.restart("m0");
      world.runUntil("agreed", PROPAGATION_MS);
      expect(importsFrom(world, "m1")).toBe("r0");
      expect(isOkEverywhere(world)).toBe(true);
    }
  });

  test("imports from the promoted replica after a manual failover of the source", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = open(seed);
      runCluster(world, "r0", seed % 2 === 0 ? "failover" : "failover takeover");
      world.runUntil(() => isMaster(world.node("r0").machine.state.myself), FAILOVER_MS);
      world.runUntil("agreed", PROPAGATION_MS);
      expect(world.ownerOf(SLOT)).toBe("r0");
      expect(importsFrom(world, "m1")).toBe("r0");
      expect(isOkEverywhere(world)).toBe(true);
    }
  });

  test("accepts a third node's claim to the slot only after the source has accepted it", () => {
    const world = open(1);
    world.cut("m2", "m0");
    runCluster(world, "m2", `delslots ${SLOT}`);
    runCluster(world, "m2", `addslots ${SLOT}`);
    runCluster(world, "m2", "bumpepoch");
    world.run(1000);
    expect(importsFrom(world, "m1")).toBe("m0");
    expect(world.node("m1").machine.state.slots.owner(SLOT)?.id).toBe(world.node("m0").id);
    world.heal();
    world.runUntil("agreed", PROPAGATION_MS);
    expect(world.ownerOf(SLOT)).toBe("m2");
    expect(importsFrom(world, "m1")).toBe("m2");
  });

  test("stops importing when DELSLOTS unassigns the slot", () => {
    const world = open(1);
    runCluster(world, "m1", `delslots ${SLOT}`);
    expect(importsFrom(world, "m1")).toBeUndefined();
  });
});

test("a replica rejects ADDSLOTS even for a slot that it sees as unassigned", () => {
  const world = new World({ seed: 1, masters: 3, replicas: 1 });
  runCluster(world, "r0", `delslots ${SLOT}`);
  expect(world.ask("r0", { type: "addSlots", ranges: [{ start: SLOT, end: SLOT }] })).toEqual({
    error: "ERR Please use ADDSLOTS only with masters.",
  });
});

test("a redundant SETSLOT NODE succeeds", () => {
  const world = new World({ seed: 1, masters: 3 });
  runCluster(world, "m1", `setslot ${SLOT} node $m0`);
  expect(world.ownerOf(SLOT)).toBe("m0");
});

test("a node that imports a slot from a master other than its owner accepts the owner's failover", () => {
  const world = new World({ seed: 1, masters: 3, replicas: 3 });
  world.run(PROPAGATION_MS);
  runCluster(world, "m1", `setslot ${SLOT} importing $m2`);
  world.node("m1").keys.set(SLOT, 2);
  world.crash("m0");
  world.runUntil("agreed", FAILOVER_MS);
  expect([world.ownerOf(SLOT), importsFrom(world, "m1")]).toEqual(["r0", "r0"]);
  expect(isOkEverywhere(world)).toBe(true);
  expect(world.node("m1").keys.get(SLOT)).toBe(2);
});
