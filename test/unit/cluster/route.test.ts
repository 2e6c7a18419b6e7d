// Tests request routing in cluster mode: whether a node serves a request itself ("here") or replies with
// MOVED, ASK or another cluster error.
import { describe, expect, test } from "bun:test";
import { refusalText, route, type RouteRequest, servesAsking } from "../../../src/cluster/route.ts";
import type { ClusterOptions } from "../../../src/cluster/options.ts";
import { AS_REPLICA, B, OneNode, THREE_MASTERS } from "./one-node.ts";

const READ: RouteRequest = {
  slot: 0,
  crossSlot: false,
  multipleKeys: false,
  write: false,
  asking: false,
  readonly: false,
  migrate: false,
  shardPubsub: false,
  countKeys: () => ({ present: 1, missing: 0 }),
};

const keys = (present: number, missing: number): Partial<RouteRequest> => ({
  multipleKeys: present + missing > 1,
  countKeys: () => ({ present, missing }),
});

function up(text = THREE_MASTERS, options: Partial<ClusterOptions> = {}): OneNode {
  const node = new OneNode(text, options);
  node.wait(2200); // wait out the startup delay, which applies to a restarted master whose peers do not respond
  expect(node.state.ok).toBe(true);
  return node;
}

function ask(node: OneNode, request: Partial<RouteRequest>): string {
  const verdict = route(node.state, { ...READ, ...request });
  return verdict.type === "postponed" ? "postponed" : (refusalText(verdict) ?? "here");
}

test("a stable slot is served only by its owner", () => {
  const node = up();
  expect(ask(node, { slot: 5460 })).toBe("here");
  expect(ask(node, { slot: 5461 })).toBe("MOVED 5461 10.0.0.2:7002");
  expect(ask(node, { slot: 1, crossSlot: true })).toBe(
    "CROSSSLOT Keys in request don't hash to the same slot",
  );
  expect(ask(node, { slot: 5461, asking: true })).toBe("MOVED 5461 10.0.0.2:7002");
});

test("an unassigned slot or a cluster that is down gives CLUSTERDOWN", () => {
  const node = new OneNode(THREE_MASTERS);
  node.mustCluster("delslots 9");
  node.setClusterOk(false);
  expect(ask(node, { slot: 9, crossSlot: true })).toStartWith("CROSSSLOT");
  expect(ask(node, { slot: 1 })).toBe("CLUSTERDOWN The cluster is down");
  expect(ask(node, { slot: 1, shardPubsub: true })).toBe("here");
  const reading = new OneNode(THREE_MASTERS, { allowReadsWhenDown: true, allowPubsubShardWhenDown: false });
  reading.setClusterOk(false);
  expect(ask(reading, { slot: 1 })).toBe("here");
  expect(ask(reading, { slot: 1, write: true })).toBe(
    "CLUSTERDOWN The cluster is down and only accepts read commands",
  );
  expect(ask(reading, { slot: 1, shardPubsub: true })).toBe("CLUSTERDOWN The cluster is down");
});

test("a replica serves reads of its master's slots after READONLY", () => {
  const node = up(AS_REPLICA);
  expect(ask(node, { slot: 6000 })).toBe("MOVED 6000 10.0.0.2:7002");
  expect(ask(node, { slot: 6000, readonly: true })).toBe("here");
  expect(ask(node, { slot: 6000, readonly: true, write: true })).toBe("MOVED 6000 10.0.0.2:7002");
  expect(ask(node, { slot: 1, readonly: true })).toBe("MOVED 1 10.0.0.1:7001");
  expect(ask(node, { slot: 6000, shardPubsub: true })).toBe("here");
});

describe("during a key-by-key migration", () => {
  test("the source serves present keys, replies ASK for missing keys, and TRYAGAIN for a mix", () => {
    const node = up();
    node.mustCluster(`setslot 7 migrating ${B}`);
    expect(ask(node, { slot: 7, ...keys(2, 0) })).toBe("here");
    expect(ask(node, { slot: 7, ...keys(0, 2) })).toBe("ASK 7 10.0.0.2:7002");
    expect(ask(node, { slot: 7, ...keys(1, 1) })).toBe(
      "TRYAGAIN Multiple keys request during rehashing of slot",
    );
    expect(ask(node, { slot: 7, ...keys(0, 1), migrate: true })).toBe("here");
    expect(ask(node, { slot: 7, ...keys(0, 1), shardPubsub: true })).toBe("here");
  });

  test("the target serves requests after ASKING, and multi-key requests only if all keys are present", () => {
    const node = up();
    node.mustCluster(`setslot 6000 importing ${B}`);
    expect(ask(node, { slot: 6000, ...keys(1, 0) })).toBe("MOVED 6000 10.0.0.2:7002");
    expect(ask(node, { slot: 6000, ...keys(0, 1), asking: true })).toBe("here");
    expect(ask(node, { slot: 6000, ...keys(1, 1), asking: true })).toBe(
      "TRYAGAIN Multiple keys request during rehashing of slot",
    );
    expect(ask(node, { slot: 6000, ...keys(2, 0), asking: true })).toBe("here");
    expect(ask(node, { slot: 6000, ...keys(0, 2), migrate: true })).toBe("here");
  });
});

test("redirections use the preferred endpoint type", () => {
  expect(ask(up(THREE_MASTERS, { preferredEndpoint: "hostname" }), { slot: 6000 })).toBe(
    "MOVED 6000 b.example:7002",
  );
  expect(ask(up(THREE_MASTERS, { preferredEndpoint: "hostname" }), { slot: 16_000 })).toBe(
    "MOVED 16000 ?:7003",
  );
  expect(ask(up(THREE_MASTERS, { preferredEndpoint: "unknown-endpoint" }), { slot: 6000 })).toBe(
    "MOVED 6000 :7002",
  );
});

test("serveHere and servesAsking agree with route for every slot after every change", () => {
  const node = new OneNode(THREE_MASTERS, { requireFullCoverage: false });
  const agree = (): number => {
    let asking = 0;
    for (let slot = 0; slot < 16_384; slot++) {
      const isHere = ask(node, { slot, ...keys(0, 1) }) === "here";
      const isHereAsking = ask(node, { slot, ...keys(0, 1), asking: true }) === "here";
      const serves = servesAsking(node.state, slot);
      if ((node.machine.serveHere[slot] === 1) !== isHere || serves !== (isHereAsking && !isHere))
        expect(`slot ${slot}`).toBe("in agreement");
      if (serves) asking++;
    }
    return asking;
  };
  const { serveHere } = node.machine;
  node.wait(2500);
  expect(node.state.ok).toBe(true);
  expect(serveHere.reduce((sum, here) => sum + here, 0)).toBe(5461);
  for (const line of [
    `setslot 7 migrating ${B}`,
    `setslot 6000 importing ${B}`,
    "delslots 100",
    "addslots 100",
    `setslot 6001 importing ${B}`,
    "delslots 6001",
  ]) {
    expect(node.cluster(line)).toBe("OK");
    expect(node.take("routesChanged").length).toBeGreaterThan(0);
    node.wait(100);
    agree();
  }
  expect(agree()).toBe(1); // only 6000: slot 6001 is unassigned, so it is not served
  expect(node.machine.serveHere).toBe(serveHere);
  node.setClusterOk(false);
  expect(servesAsking(node.state, 6000)).toBe(false);
});
