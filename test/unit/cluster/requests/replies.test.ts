// Tests the replies of the read-only CLUSTER subcommands for a known state.
import { expect, test } from "bun:test";
import {
  countReports,
  describeInfo,
  listReplicas,
  listShards,
  listSlots,
} from "../../../../src/cluster/requests/replies.ts";
import { A, AS_REPLICA, B, C, D, OneNode, THREE_MASTERS } from "../one-node.ts";

const TOTAL = "total_cluster_links_buffer_limit_exceeded";

function withOffset(node: OneNode, offset: number): OneNode {
  const facts = { offset, masterLinkUp: true, masterLastSeenAtMs: node.nowMs, writesPaused: false };
  node.machine.step({ type: "replication", facts }, node.nowMs);
  return node;
}

test("INFO has Redis's fields in Redis's order, and lists only message types with a nonzero count", () => {
  const node = new OneNode(THREE_MASTERS);
  node.linkAll();
  expect(describeInfo(node.state, 7).split("\r\n")).toEqual([
    "cluster_state:fail",
    "cluster_slots_assigned:16384",
    "cluster_slots_ok:16384",
    "cluster_slots_pfail:0",
    "cluster_slots_fail:0",
    "cluster_known_nodes:4",
    "cluster_size:3",
    "cluster_current_epoch:3",
    "cluster_my_epoch:1",
    "cluster_stats_messages_ping_sent:3",
    "cluster_stats_messages_sent:3",
    "cluster_stats_messages_received:0",
    `${TOTAL}:7`,
    "",
  ]);
});

test("slots of PFAIL and FAIL owners are counted separately", () => {
  const node = new OneNode(THREE_MASTERS, { nodeTimeoutMs: 1000 });
  node.wait(2000);
  const info = describeInfo(node.state, 0);
  expect(info).toContain("cluster_slots_ok:5461\r\ncluster_slots_pfail:10923\r\ncluster_slots_fail:0");
  expect(info).toContain("cluster_state:fail");
});

test("a replica reports its master's epoch", () => {
  expect(describeInfo(new OneNode(AS_REPLICA).state, 0)).toContain("cluster_my_epoch:2\r\n");
});

test("every node lists replicas in the same order, regardless of the order in which it met them", () => {
  const [first, last] = ["0".repeat(40), "f".repeat(40)];
  const orders = [
    [first, last],
    [last, first],
  ].map((met) => {
    const lines = met.map((id, i) => `${id} 10.0.0.9:${i + 1}@${i + 10_001} slave ${B} 0 0 2 connected\n`);
    return listShards(new OneNode(`${lines.join("")}${THREE_MASTERS}`).state).map(({ nodes }) =>
      nodes.map(({ id }) => id),
    );
  });
  expect(orders[0]).toContainEqual([B, first, D, last]);
  expect(orders[1]!.toSorted()).toEqual(orders[0]!.toSorted());
});

test("SLOTS lists slot ranges with the master first, and replicas only once they have data", () => {
  const runs = (node: OneNode): unknown =>
    listSlots(node.state).map(({ start, end, nodes }) => [start, end, nodes.map(({ id }) => id)]);
  const masters = [
    [0, 5460, [A]],
    [5461, 10_922, [B]],
    [10_923, 16_383, [C]],
  ];
  expect(runs(new OneNode(THREE_MASTERS))).toEqual(masters);
  const replica = withOffset(new OneNode(AS_REPLICA), 14);
  expect(runs(replica)).toEqual([masters[0], [5461, 10_922, [B, D]], masters[2]]);
  const split = new OneNode(THREE_MASTERS);
  split.mustCluster("delslots 3 5461");
  expect(runs(split)).toEqual([[0, 2, [A]], [4, 5460, [A]], [5462, 10_922, [B]], masters[2]]);
});

test("a replica broadcasts at once when its offset becomes nonzero or returns to zero", () => {
  const node = new OneNode(AS_REPLICA);
  node.linkAll();
  const announcedOffsets = (offset: number): number[] => {
    node.effects.length = 0;
    node.nowMs += 10;
    const facts = { offset, masterLinkUp: true, masterLastSeenAtMs: node.nowMs, writesPaused: false };
    node.effects.push(...node.machine.step({ type: "replication", facts }, node.nowMs));
    return node.take("send").map(({ message }) => message.header.offset);
  };
  expect(announcedOffsets(0)).toEqual([]);
  expect(announcedOffsets(14)).toEqual([14, 14, 14]);
  expect(announcedOffsets(28)).toEqual([]);
  expect(announcedOffsets(0)).toEqual([0, 0, 0]);
});

test("endpoints have the preferred type, and the other types appear as metadata", () => {
  const second = (preferredEndpoint: "ip" | "hostname" | "unknown-endpoint"): unknown =>
    listSlots(new OneNode(THREE_MASTERS, { preferredEndpoint }).state)[1]?.nodes[0];
  expect(second("ip")).toEqual({
    host: "10.0.0.2",
    port: 7002,
    id: B,
    metadata: [["hostname", "b.example"]],
  });
  expect(second("hostname")).toMatchObject({ host: "b.example", metadata: [["ip", "10.0.0.2"]] });
  expect(second("unknown-endpoint")).toMatchObject({
    host: undefined,
    metadata: [
      ["ip", "10.0.0.2"],
      ["hostname", "b.example"],
    ],
  });
});

test("SHARDS lists each master with its replicas, their offsets and their health", () => {
  const shards = listShards(withOffset(new OneNode(AS_REPLICA), 0).state);
  expect(shards.map(({ slots }) => slots)).toEqual([
    [{ start: 0, end: 5460 }],
    [{ start: 5461, end: 10_922 }],
    [{ start: 10_923, end: 16_383 }],
  ]);
  expect(shards[1]?.nodes).toMatchObject([
    { id: B, ip: "10.0.0.2", port: 7002, hostname: "b.example", role: "master", health: "online" },
    { id: D, role: "replica", replicationOffset: 0, health: "loading" },
  ]);
  const online = listShards(withOffset(new OneNode(AS_REPLICA), 99).state)[1]?.nodes[1];
  expect(online).toMatchObject({ id: D, replicationOffset: 99, health: "online" });
});

test("a solo (unconfigured) node owns every slot in SLOTS and SHARDS, and reports no assigned slots in INFO", () => {
  const { state } = new OneNode("");
  expect(listSlots(state)).toMatchObject([{ start: 0, end: 16_383, nodes: [{ id: state.myself.id }] }]);
  expect(listShards(state)).toMatchObject([{ slots: [{ start: 0, end: 16_383 }] }]);
  expect(describeInfo(state, 0)).toStartWith("cluster_state:ok\r\ncluster_slots_assigned:0\r\n");
  expect(listSlots(new OneNode("", { solo: false }).state)).toEqual([]);
});

test("REPLICAS and COUNT-FAILURE-REPORTS validate the node ID", () => {
  const { state, nowMs } = new OneNode(THREE_MASTERS);
  expect(listReplicas(state, B)).toEqual([`${D} 10.0.0.4:7004@17004 slave ${B} ${nowMs} 1 2 disconnected`]);
  expect(listReplicas(state, A)).toEqual([]);
  expect(listReplicas(state, D)).toEqual({ error: "ERR The specified node is not a master" });
  expect(listReplicas(state, "x")).toEqual({ error: "ERR Unknown node x" });
  expect(countReports(state, "x", nowMs)).toEqual({ error: "ERR Unknown node x" });
  expect(countReports(state, B, nowMs)).toBe(0);
});
