// How the members of a standalone deployment follow from the nodes' reports.
import { expect, test } from "bun:test";
import type { CommandLink } from "../../../src/client/command-link.ts";
import type { Topology } from "../../../src/dashboard/polling/source.ts";
import { REMOVAL_DELAY_MS, StandaloneSource } from "../../../src/dashboard/polling/standalone-source.ts";

type Report = Parameters<StandaloneSource["merge"]>[0][number];

const at = (port: number): Report["address"] => ({ host: "a", port });

function report(port: number, master: number | undefined, ...replicas: number[]): Report {
  const links = { master: master === undefined ? undefined : at(master), replicas: replicas.map(at) };
  return { id: `a:${port}`, address: at(port), runId: String(port), ...links };
}

test("a silent node leaves after a delay, unless it is listed or all nodes are silent", () => {
  let nowMs = 0;
  const source = new StandaloneSource([at(1)], () => nowMs);
  let topology: Topology = { members: [], migrations: [], isServing: false };
  function portsAfter(ms: number, ...reports: Report[]): number[] {
    nowMs += ms;
    topology = source.merge(reports, topology);
    return topology.members.map(({ port }) => port).toSorted();
  }
  expect(portsAfter(0)).toEqual([1]);
  expect(portsAfter(0, report(1, undefined, 2, 3))).toEqual([1, 2, 3]);
  expect(portsAfter(REMOVAL_DELAY_MS - 1, report(1, undefined, 2))).toEqual([1, 2, 3]);
  expect(portsAfter(1, report(1, undefined, 2))).toEqual([1, 2]);
  expect(portsAfter(REMOVAL_DELAY_MS)).toEqual([1, 2]);
  expect(portsAfter(REMOVAL_DELAY_MS, report(2, 1))).toEqual([1, 2]);
  expect(topology.isServing).toBe(false);
  expect(portsAfter(REMOVAL_DELAY_MS, report(2, undefined))).toEqual([2]);
});

test("a second address of a server is hidden only while both addresses lead to that server", () => {
  const source = new StandaloneSource([at(1)]);
  const portsOf = (...reports: Report[]): number[] =>
    source.merge(reports, { members: [], migrations: [], isServing: false }).members.map(({ port }) => port);
  expect(portsOf({ ...report(1, undefined), runId: "2" }, report(2, undefined))).toEqual([1]);
  expect(portsOf(report(1, undefined, 2))).toEqual([1, 2]);
});

// Redis prints an announced address as it is, and the dashboard logs in to a server's master without a check.
test("lines in a replica's address do not give a master a master", async () => {
  const address = "b\r\nrole:slave\r\nmaster_host:b\r\nmaster_port:2\r\nrest:";
  const text = `role:master\r\nconnected_slaves:1\r\nslave0:ip=${address},port=2\r\n`;
  const link = { ask: () => Promise.resolve(text) } as unknown as CommandLink;
  expect((await new StandaloneSource([at(1)]).query(link, at(1))).master).toBeUndefined();
});
