// Tests the generated nodes.conf files of a new cluster. The nodes know each other from the start, and each
// pair opens one connection.
import { expect, test } from "bun:test";
import { checkView, parseView, signatureOf } from "../../../src/admin/node-view.ts";
import type { ClusterEffect } from "../../../src/cluster/events.ts";
import { createMachine } from "../../../src/cluster/machine.ts";
import { parseNodesConf } from "../../../src/cluster/nodes-conf.ts";
import { BUS_OFFSET, DEFAULT_OPTIONS } from "../../../src/cluster/options.ts";
import { newNodesConfs } from "../../../src/local-cluster/new-cluster.ts";
import { Random } from "../../support/random.ts";

const START_MS = 1_700_000_000_000;
const random = new Random(1);

const addressOf = (port: number) => ({ ip: "127.0.0.1", port, otherPort: 0, busPort: port + BUS_OFFSET });
const confsOf = (nodes: number, masters: number): readonly string[] =>
  newNodesConfs(
    Array.from({ length: nodes }, (_, i) => addressOf(7001 + i)),
    masters,
    () => random.unit(),
  );

test("all files describe the same complete cluster, each for its own node, with distinct epochs", () => {
  const confs = confsOf(7, 3);
  const views = confs.map((text) => parseView(text.slice(0, text.indexOf("vars")).replaceAll("dis", "")));
  const ids = new Set(views.map(({ myself }) => myself.id));
  expect(ids.size).toBe(7);
  for (const [i, view] of views.entries()) {
    expect(checkView(view, ids)).toBeUndefined();
    expect(signatureOf(view)).toBe(signatureOf(views[0]!));
    expect(view.myself.port).toBe(7001 + i);
    expect(view.myself.masterId).toBe(i < 3 ? undefined : views[i % 3]!.myself.id);
    expect(parseNodesConf(confs[i]!)).toMatchObject({ currentEpoch: 7, lastVoteEpoch: 0 });
  }
  expect(views.slice(0, 3).map(({ myself }) => myself.configEpoch)).toEqual([1, 2, 3]);
});

test("one node of each pair connects at once, and the other node connects only if no connection arrives", () => {
  const machines = confsOf(6, 3).map((text, i) => {
    const options = { ...DEFAULT_OPTIONS, port: 7001 + i, busPort: 17_001 + i };
    const keyspace = { countKeysInSlot: () => 0, isEmpty: () => true };
    return createMachine(parseNodesConf(text), () => random.unit(), options, keyspace, START_MS);
  });
  const pairsIn = (effects: readonly ClusterEffect[], id: string): string[] =>
    effects.flatMap((effect) => (effect.type === "connect" ? [[id, effect.node].toSorted().join()] : []));
  const atOnce = machines.flatMap((machine) => pairsIn(machine.start(START_MS), machine.state.myself.id));
  expect(new Set(atOnce).size).toBe(15);
  expect(atOnce.length).toBe(15);
  const later = machines.flatMap((machine) =>
    Array.from({ length: 5 }, (_, i) => machine.step({ type: "tick" }, START_MS + 100 * i)).flatMap(
      (effects) => pairsIn(effects, machine.state.myself.id),
    ),
  );
  expect(new Set(later).size).toBe(15);
});
