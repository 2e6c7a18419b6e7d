// A read that reveals no uncommitted write must not wait for the disk.
import { expect } from "bun:test";
import { scenario } from "../steps.ts";
import { prepareRounds } from "./cases-run.ts";
import { CommitPoint } from "./commit-point.ts";
import { DEPLOYMENTS, startTestbed, TAG } from "./testbed.ts";
import { UNTOUCHED, WRAPPERS } from "./wrappers.ts";

const STALL_MS = 5000;

for (const deployment of DEPLOYMENTS)
  scenario(`${deployment} answers reads of other keys while an fsync is stalled`, async (sim) => {
    const bed = await startTestbed(sim, deployment);
    const { master, inSync } = bed;
    await prepareRounds(bed, inSync);
    await master.must("SET", UNTOUCHED, "old");
    for (const { volume } of inSync) volume.fsyncMs = STALL_MS;
    const point = new CommitPoint(inSync);
    const write = master.connect().must("SET", `${TAG}written`, "new");
    await sim.until("the write is in the AOF", () => point.isWritten);
    const waiting = master.connect().must("GET", `${TAG}written`);

    expect(await master.must("GET", UNTOUCHED)).toBe("old");
    expect(await master.must("MGET", UNTOUCHED, `${TAG}missing`)).toEqual(["old", null]);
    for (const wrap of WRAPPERS)
      expect((await master.connect().mustAll(wrap([["GET", UNTOUCHED]]))).flat()).toContain("old");
    expect(point.isSynced).toBe(false);

    expect([await waiting, point.isSynced, await write]).toEqual(["new", true, "OK"]);
  });
