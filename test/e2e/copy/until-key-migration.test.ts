// Tests `restore --until` with the AOFs of real nodes between which a slot has moved key by key.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { type Master, MASTER_FLAGS, MixedMasters } from "../../support/clusters/mixed-masters.ts";
import { runCli } from "../../support/copy/cli.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const secondNow = (): number => Math.floor(Date.now() / 1000);

async function endSecond(): Promise<number> {
  const second = secondNow();
  await eventually(() => secondNow() > second, "the next second");
  return second;
}

test("a restore to a time before or during the move is whole, or fails", async () => {
  const starting = [0, 1].map(() => startSlotmesh(scope, { ...MASTER_FLAGS, appendonly: "yes" }));
  const { bystander: target, masters } = await MixedMasters.start(scope, starting);
  const [source] = masters as [Master];
  const slots = Array.from({ length: 300 }, (_, slot) => slot);
  const keys = [1, 2].map((n) => `{${tagsFor([5])[0]}}${n}`);
  await source.client.mustAll(keys.map((key) => ["SET", key, 1]));
  const setSlots = ({ client }: Master, ...state: string[]): Promise<unknown> =>
    client.mustAll(Array.from(slots, (slot) => ["CLUSTER", "SETSLOT", slot, ...state]));
  await setSlots(target, "IMPORTING", source.id);
  await setSlots(source, "MIGRATING", target.id);
  const seconds: number[] = [];
  for (const key of keys) {
    seconds.push(await endSecond());
    await source.client.ok("MIGRATE", "127.0.0.1", target.port, key, 0, 60_000);
  }
  for (const master of [target, source]) await setSlots(master, "NODE", target.id);
  await target.client.ok("CLUSTER", "SAVECONFIG");

  const dirs = (await Promise.all(starting)).map(({ dir }) => dir);
  const copy = await startSlotmesh(scope);
  const client = await copy.connect();
  const restore = (second: number, ...paths: string[]) =>
    runCli(["restore", ...paths, copy.address, "--until", String(second), "--yes"]);
  for (const second of seconds) {
    const { code, output } = await restore(second, dirs[0]!);
    expect([code, output]).toEqual([1, expect.stringContaining("Add the AOF of the node")]);
    expect(await restore(second, ...dirs)).toMatchObject({ code: 0 });
    expect(await client.ask("EXISTS", ...keys)).toBe(2);
    await client.ok("FLUSHALL");
  }
});
