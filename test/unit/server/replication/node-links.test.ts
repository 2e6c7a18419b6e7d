// Tests which cluster node a master sees behind each replication link.
import { expect, test } from "bun:test";
import { linksByNode } from "../../../../src/server/replication/node-links.ts";
import type { ReplicaLink } from "../../../../src/server/replication/replica-link.ts";
import { A, B, D, OneNode, THREE_MASTERS } from "../../cluster/one-node.ts";

const E = "e".repeat(40);
/** D is a replica of this node, at 10.0.0.4:7004. */
const ONE = THREE_MASTERS.replace(`slave ${B}`, `slave ${A}`);
const SAME_PORT = ONE.replace("vars", `${E} 10.0.0.5:7004@17004 slave ${A} 0 1 1 connected\nvars`);
const AT_D = { ip: "10.0.0.4", port: 7004 };
const ELSEWHERE = { ip: "10.9.9.9", port: 7004 };
const NAMED = { ...ELSEWHERE, member: { id: D, session: "1" } };

/** Returns the index of each node's link. */
function match(conf: string, fields: Partial<ReplicaLink>[], release: "current" | "foreign" = "foreign") {
  const { state } = new OneNode(conf);
  for (const node of state.peers()) node.release = release;
  const links = fields.map((each) => ({ rdbOnly: false, ...each }) as ReplicaLink);
  return Object.fromEntries([...linksByNode(state, links)].map(([id, link]) => [id, links.indexOf(link)]));
}

test("a slotmesh replica is found by its ID alone, and its latest link counts", () => {
  expect(match(ONE, [NAMED, NAMED, AT_D], "current")).toEqual({ [D]: 1 });
  expect(match(ONE, [AT_D], "current")).toEqual({});
  expect(match(ONE, [NAMED, AT_D])).toEqual({ [D]: 0 });
});

test("a foreign replica is found by its address, and another server with its port is not", () => {
  expect(match(ONE, [ELSEWHERE])).toEqual({});
  expect(match(ONE, [AT_D, AT_D, ELSEWHERE])).toEqual({ [D]: 1 });
  expect(match(SAME_PORT, [ELSEWHERE])).toEqual({});
  expect(match(SAME_PORT, [{ ...AT_D, ip: "10.0.0.5" }, AT_D])).toEqual({ [E]: 0, [D]: 1 });
});

test("a foreign replica behind NAT is found by the address from which it connects to the bus", () => {
  const { state } = new OneNode(ONE);
  const node = Object.assign(state.nodes.get(D)!, { release: "foreign", inbound: -1 });
  const times = { createdAtMs: 0, lastReceivedAtMs: 0 };
  state.links.set(-1, { id: -1, inbound: true, node, remoteIp: ELSEWHERE.ip, localIp: "", ...times });
  expect([...linksByNode(state, [{ rdbOnly: false, ...ELSEWHERE } as ReplicaLink]).keys()]).toEqual([D]);
});

test("a tool, an unknown port and the replica of another master are no nodes of the shard", () => {
  expect(
    match(ONE, [
      { ...AT_D, port: 0 },
      { ...AT_D, rdbOnly: true },
      { ...AT_D, port: 7005 },
    ]),
  ).toEqual({});
  expect(match(THREE_MASTERS, [AT_D])).toEqual({});
});
