// Tests how the resharding commands identify nodes and choose a master for a replica.
import { expect, test } from "bun:test";
import { findNode, namesOf, parseAddress } from "../../../src/admin/live-cluster.ts";
import { placeReplicas } from "../../../src/admin/placement/fewest.ts";
import { placeNodes } from "../../../src/admin/placement/survey.ts";
import { type NodeLine, parseView } from "../../../src/admin/node-view.ts";

const id = (letter: string): string => letter.repeat(40);

/**
 * Builds nodes from lines like `a 10.0.0.1:7001 master 0-5`. A letter stands for a node ID. A replica has its
 * master's letter in place of `master`.
 */
function nodes(...lines: string[]): readonly NodeLine[] {
  const text = lines.map((line, i) => {
    const [name = "", address = "", role = "", ...slots] = line.split(" ");
    const master = role === "master" ? "-" : id(role);
    const [where, ...names] = address.split(",");
    const flags = `${i === 0 ? "myself," : ""}${role === "master" ? "master" : "slave"}`;
    return [id(name), [`${where}@1`, ...names].join(), flags, master, "0 1 1 connected", ...slots].join(" ");
  });
  return parseView(text.join("\n")).nodes;
}

const spread = nodes(
  "a 10.0.0.1:7001 master 0-99",
  "b 10.0.0.2:7001,db2.example master 100-16383",
  "c 10.0.0.2:7002 a",
  "d 10.0.0.1:7003 master",
);

test("a node is found by its ID, an ID prefix, its port or its address", async () => {
  for (const text of [id("c"), "cccccccc", "7002", "10.0.0.2:7002"])
    expect((await findNode(spread, text)).id).toBe(id("c"));
  expect((await findNode(spread, "db2.example:7001")).id).toBe(id("b"));
  expect(findNode(spread, "7001")).rejects.toThrow("7001 matches several nodes");
  expect(findNode(spread, "7009")).rejects.toThrow("no node 7009");
  expect(findNode(spread, "10.0.0.9:7001")).rejects.toThrow("no node");
  expect(findNode(spread, "somebody")).rejects.toThrow("somebody is not a valid address");
});

test("a node is shown by its port in a single-host cluster, and by host and port otherwise", () => {
  expect([id("a"), id("b")].map(namesOf(spread))).toEqual(["10.0.0.1:7001", "db2.example:7001"]);
  expect(namesOf(nodes("a 10.0.0.1:7001 master"))(id("a"))).toBe("7001");
});

test("parseAddress accepts a port or an IPv6 address, and rejects invalid text", () => {
  expect(parseAddress("8001", "db1")).toEqual({ host: "db1", port: 8001 });
  expect(parseAddress("[::1]:8001", "db1")).toEqual({ host: "::1", port: 8001 });
  expect(parseAddress("::1:8001", "db1")).toEqual({ host: "::1", port: 8001 });
  for (const text of ["", "db1", "db1:", "0", "db1:70000"])
    expect(() => parseAddress(text, "")).toThrow("not a valid address");
});

test("a replica is assigned to the master with the fewest replicas, on another host if possible", () => {
  const [a, b, c] = [id("a"), id("b"), id("c")];
  const placed = (lines: readonly NodeLine[], ...names: string[]): string[] => {
    const all = placeNodes(lines, new Map());
    const found = placeReplicas(
      all,
      all.filter((node) => names.includes(node.id[0]!)),
    );
    return names.map((name) => found.get(id(name)) ?? "nobody");
  };
  // A master without slots needs no replica.
  expect(placed(spread, "c")).toEqual([a]);
  const crowded = nodes(
    "a h1:1 master 0-9",
    "b h2:1 master 10-19",
    "c h3:1 master 20-29",
    "d h2:2 a",
    "e h3:2 a",
    "f h1:2 b",
  );
  // The shard of c has the fewest replicas, but would be wholly on h3.
  expect(placed(crowded, "e")).toEqual([a]);
  expect(placed(crowded, "f")).toEqual([b]);
  expect(placed(crowded, "d", "e", "f")).toEqual([a, b, c].toSorted());
  expect(placed(nodes("a h1:1 master"), "a")).toEqual(["nobody"]);
});
