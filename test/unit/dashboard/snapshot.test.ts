// Tests what a snapshot reports about a shard that waits for a node of its in-sync list.
import { expect, test } from "bun:test";
import { nodeCondition } from "../../../src/dashboard/page/model/conditions.ts";
import { metricsOf } from "../../../src/dashboard/polling/node-metrics.ts";
import { NO_ANSWER, type ProbeResult } from "../../../src/dashboard/polling/probe.ts";
import { snapshotOf } from "../../../src/dashboard/polling/snapshot.ts";
import type { LocatedMember } from "../../../src/dashboard/polling/source.ts";

const member = (id: string, port: number, masterId?: string): LocatedMember => ({
  id,
  host: "127.0.0.1",
  port,
  address: { host: "127.0.0.1", port },
  role: masterId === undefined ? "master" : "replica",
  masterId,
  health: "ok",
  configEpoch: 1,
  slots: masterId === undefined ? [{ start: 0, end: 16_383 }] : [],
});

/** Returns the snapshot of a master with these INFO fields, whose replica does not answer. */
function snapshotWith(fields: Record<string, string>) {
  const members = [member("m", 7000), member("r", 7001, "m")];
  const info = {
    atMs: 0,
    fields: new Map(Object.entries(fields)),
    keysByDatabase: {},
    calls: 0,
    commandUs: 0,
  };
  const metrics = metricsOf("slotmesh", info, undefined);
  const master: ProbeResult = { kind: "reachable", report: members[0]!, info, metrics };
  const topology = { members, migrations: [], isServing: true };
  return snapshotOf("cluster", topology, ({ id }) => (id === "m" ? master : NO_ANSWER));
}

test("a master that waits for its replica names that replica, and recover", () => {
  const { state, nodes } = snapshotWith({ in_sync_status: "recovering", in_sync_waiting_for: "r" });
  expect(nodes[0]!.waitNotice).toMatch(/the shard of 7000 waits for 7001,.* slotmesh recover/);
  expect([state, nodeCondition(nodes[0]!).text]).toEqual(["down", "waiting"]);
});

test("a master that serves without its replica has no notice", () => {
  const { state, nodes } = snapshotWith({ in_sync_status: "serving" });
  expect([state, nodes[0]!.waitNotice]).toEqual(["degraded", undefined]);
});
