// Tests the figures that the monitor computes from INFO.
import { expect, test } from "bun:test";
import { lagBetween, metricsOf, sampleInfo } from "../../../src/dashboard/polling/node-metrics.ts";

async function sample(atMs: number, ...lines: string[]) {
  const link = { ask: async () => `${lines.join("\r\n")}\r\n` };
  return { ...(await sampleInfo(link)), atMs };
}

test("rates exclude monitoring commands, and are absent after a reset", async () => {
  const before = await sample(0, "cmdstat_get:calls=10,usec=10");
  const monitoring = ["cmdstat_info:calls=5,usec=900", "cmdstat_cluster|nodes:calls=1,usec=90"];
  const now = await sample(500, "cmdstat_get:calls=60,usec=110", ...monitoring, "db0:keys=3,", "db5:keys=4,");
  expect(metricsOf("", now, before)).toMatchObject({ keys: 7, opsPerSecond: 100, latencyUs: 2 });
  expect(metricsOf("", await sample(1000), now)).not.toHaveProperty("opsPerSecond");
});

test("lag needs a working link and a common history", async () => {
  const master = await sample(0, "master_replid:x", "master_repl_offset:100");
  const lag = async (status: string, id: string, offset: number) =>
    lagBetween(
      master,
      await sample(
        0,
        "role:slave",
        `master_link_status:${status}`,
        `master_replid:${id}`,
        `master_repl_offset:${offset}`,
      ),
    );
  expect([await lag("up", "x", 60), await lag("up", "x", 120)]).toEqual([40, 0]);
  expect([await lag("down", "x", 60), await lag("up", "y", 60)]).toEqual([undefined, undefined]);
});
