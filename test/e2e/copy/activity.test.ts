// The writes that an import with CLIENT TRACKING detects in INFO.
import { afterEach, expect, test } from "bun:test";
import { withLink } from "../../../src/client/command-link.ts";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import { ActivityProbe } from "../../../src/copy/follow/tracking/activity.ts";
import { createReadingLink } from "../../../src/copy/source/live/link.ts";
import { Scope } from "../../support/cleanup.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = new Scope();
afterEach(() => scope.close());

test.each([
  ["persistence", { hasWrites: true, hasSwap: false }],
  ["commandstats", { hasWrites: undefined, hasSwap: true }],
])("a user who may read only INFO %s still detects its counters", async (section, activity) => {
  const server = await startSlotmesh(scope, { "cluster-enabled": "no" });
  const client = await server.connect();
  await client.ok("ACL", "SETUSER", "reader", "on", ">secret", `+info|${section}`);
  const target = { host: "127.0.0.1", port: server.port, username: "reader", password: "secret" };
  const { shards } = await surveyDeployment(target);
  await withLink(createReadingLink(target), async (link) => {
    const probe = new ActivityProbe([{ shard: shards[0]!, link }]);
    await probe.poll();
    await client.ok("SET", "key", "value");
    await client.ok("SWAPDB", "0", "1");
    expect(await probe.poll()).toEqual(activity);
  });
});
