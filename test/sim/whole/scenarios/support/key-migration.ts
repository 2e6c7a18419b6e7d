// Steps of a key-by-key slot migration between named nodes.
import { expect } from "bun:test";
import { PORT } from "../../connection.ts";
import { repairSlot } from "../../migrations.ts";
import { keyIn, type Testbed } from "./testbed.ts";

/** A slot of m0. */
export const SLOT = 5;
/** The number of keys that `fillSlot` writes. */
export const KEYS = 6;

/** Writes the keys of `SLOT` and waits until they are replicated. */
export async function fillSlot(bed: Testbed): Promise<void> {
  await bed.fill("m0", SLOT, KEYS);
  await bed.cluster.untilHealthy();
}

export async function openSlot(bed: Testbed, from: string, to: string, slot = SLOT): Promise<void> {
  await bed.must(to, `CLUSTER SETSLOT ${slot} IMPORTING $${from}`);
  await bed.must(from, `CLUSTER SETSLOT ${slot} MIGRATING $${to}`);
}

/** Migrates up to `limit` keys, one at a time. */
export async function moveKeys(bed: Testbed, from: string, to: string, limit = Infinity, slot = SLOT) {
  const source = bed.server(from);
  for (let moved = 0; moved < limit; moved++) {
    const [key] = (await source.must("CLUSTER", "GETKEYSINSLOT", slot, 1)) as string[];
    if (key === undefined) return;
    await source.must("MIGRATE", bed.server(to).host, PORT, key, 0, 1000);
  }
}

/** Migrates a slot as redis-cli does, and waits until all running nodes know the new owner. */
export async function moveSlot(bed: Testbed, from: string, to: string, slot = SLOT): Promise<void> {
  await openSlot(bed, from, to, slot);
  await moveKeys(bed, from, to, Infinity, slot);
  for (const name of new Set([to, from, ...bed.running]))
    if (bed.isMaster(name)) await bed.must(name, `CLUSTER SETSLOT ${slot} NODE $${to}`);
  await bed.until(() => bed.ownerOf(slot) === to, 20_000);
}

/** Expects that the nodes agree, no slot is open, and the owner of `SLOT` alone has all of its keys. */
export async function expectWholeSlot(bed: Testbed): Promise<void> {
  await bed.untilAgreed(20_000);
  await bed.sim.sleep(5000); // a node may delete keys after a delay
  expect(bed.openSlots()).toEqual([]);
  const owner = bed.ownerOf(SLOT)!;
  expect(bed.running.filter((name) => bed.isMaster(name) && bed.keyCount(name, SLOT) > 0)).toEqual([owner]);
  const numbers = Array.from({ length: KEYS }, (_, n) => n);
  const values = await bed.server(owner).must("MGET", ...numbers.map((n) => keyIn(SLOT, n)));
  expect(values).toEqual(numbers.map(String));
}

/** Moves all keys of `SLOT` to its owner and closes the slot. Expects that no key is lost. */
export async function repairAndVerify(bed: Testbed): Promise<void> {
  await bed.untilAgreed(20_000);
  await repairSlot(bed.cluster, SLOT);
  await expectWholeSlot(bed);
}

/** Sends a request and follows its redirects, like a cluster client. */
export async function follow(bed: Testbed, first: string, ...request: string[]): Promise<unknown> {
  let reply = await bed.server(first).call(...request);
  for (let hops = 0; hops < 3; hops++) {
    const [, kind, host] = /^-(ASK|MOVED) \d+ (.*):/.exec(String(reply)) ?? [];
    const server = bed.cluster.servers.find((each) => each.host === host);
    if (server === undefined) break;
    reply = (await server.connect().pipeline([[kind === "ASK" ? "ASKING" : "PING"], request]))[1]!;
  }
  return reply;
}
