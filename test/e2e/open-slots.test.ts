// Tests that slot changes (CLUSTER SETSLOT, ADDSLOTS, DELSLOTS) survive a crash right after the reply. The
// node records each change in a journal file before it replies, and rewrites nodes.conf a little later.
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { journalOf } from "../../src/io/journal.ts";
import { fileScope } from "../support/cleanup.ts";
import { nodesOf, untilAgreed, untilInFile } from "../support/cluster.ts";
import { freePorts } from "../support/ports.ts";
import { redisCli, type Server, startSlotmesh } from "../support/servers.ts";

const scope = fileScope();
const FLAGS = { "cluster-enabled": "yes" };

/** Returns the node's own slots from CLUSTER NODES, with importing and migrating slots last. */
async function slotsOf(server: Server): Promise<readonly string[]> {
  const nodes = await nodesOf(server.port);
  return nodes.find(({ port }) => port === server.port)!.slots;
}

function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

async function start(): Promise<{ servers: readonly Server[]; other: string }> {
  const ports = await freePorts(3);
  const servers = await Promise.all(ports.map((port) => startSlotmesh(scope, FLAGS, { port })));
  await redisCli(["--cluster", "create", ...servers.map(({ address }) => address), "--cluster-yes"]);
  const nodes = await untilAgreed(ports);
  await untilInFile(servers[0]!);
  return { servers, other: nodes.find(({ port }) => port === ports[1])!.id };
}

interface SlotChange {
  readonly what: string;
  /** The slots to change, with one command each. */
  readonly slots: readonly number[];
  readonly words: (slot: number) => readonly (string | number)[];
  readonly owned: readonly string[];
  readonly open: readonly string[];
}

test("a node that is killed right after its reply restarts with the slot change", async () => {
  const { servers, other } = await start();
  let [victim] = servers as [Server];
  const set = (...words: string[]): SlotChange["words"] => {
    return (slot) => ["CLUSTER", "SETSLOT", slot, ...words];
  };
  const migrating = (slots: readonly number[]): string[] => slots.map((slot) => `[${slot}->-${other}]`);
  const importing = range(6000, 6099).map((slot) => `[${slot}-<-${other}]`);
  const initialSlots = ["0-5460"];
  const remainingSlots = ["0-99", "200-5460"];
  const steps: readonly SlotChange[] = [
    {
      what: "MIGRATING",
      slots: range(0, 199),
      words: set("MIGRATING", other),
      owned: initialSlots,
      open: migrating(range(0, 199)),
    },
    {
      what: "STABLE",
      slots: range(0, 99),
      words: set("STABLE"),
      owned: initialSlots,
      open: migrating(range(100, 199)),
    },
    { what: "NODE", slots: range(100, 199), words: set("NODE", other), owned: remainingSlots, open: [] },
    {
      what: "IMPORTING",
      slots: range(6000, 6099),
      words: set("IMPORTING", other),
      owned: remainingSlots,
      open: importing,
    },
    {
      what: "DELSLOTS",
      slots: range(300, 399),
      words: (slot) => ["CLUSTER", "DELSLOTS", slot],
      owned: ["0-99", "200-299", "400-5460"],
      open: importing,
    },
    {
      what: "ADDSLOTS",
      slots: range(300, 349),
      words: (slot) => ["CLUSTER", "ADDSLOTS", slot],
      owned: ["0-99", "200-349", "400-5460"],
      open: importing,
    },
  ];
  for (const { what, slots, words, owned, open } of steps) {
    const client = await victim.connect();
    for (const slot of slots) await client.ok(...words(slot));
    await victim.stop("SIGKILL");
    victim = await startSlotmesh(scope, FLAGS, { port: victim.port, dir: victim.dir });
    expect({ what, slots: await slotsOf(victim) }).toEqual({ what, slots: [...owned, ...open] });
    await untilInFile(victim);
  }
  await victim.stop();
  expect(existsSync(journalOf(join(victim.dir, "nodes.conf")))).toBe(false);
  const last = steps.at(-1)!;
  victim = await startSlotmesh(scope, FLAGS, { port: victim.port, dir: victim.dir });
  expect(await slotsOf(victim)).toEqual([...last.owned, ...last.open]);
});
