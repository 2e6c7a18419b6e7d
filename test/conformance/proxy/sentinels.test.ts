// Tests the proxy with Sentinels that require authentication.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { startProxy } from "../../support/proxy/proxy.ts";
import { MASTER, startSentinel } from "../../support/replication/sentinels.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();

test("the proxy authenticates to Sentinels with sentinel_auth and sentinel_user", async () => {
  const master = await startRedis(scope);
  const lines = [`sentinel monitor ${MASTER} 127.0.0.1 ${master.port} 1`, "user reader on >other &* +@all"];
  const sentinel = await startSentinel(scope, "redis", lines, { password: "secret" });
  const pool = { sentinels: [sentinel.address], servers: [MASTER] };
  const [byPassword, byName] = await Promise.all([
    startProxy(scope, { ...pool, sentinel_auth: "secret" }),
    startProxy(scope, { ...pool, sentinel_user: "reader", sentinel_auth: "other" }),
  ]);
  await (await byPassword.connect()).ok("SET", "key", "value");
  expect(await (await byName.connect()).ask("GET", "key")).toBe("value");
  writeFileSync(byName.file, readFileSync(byName.file, "utf8").replace("other", "wrong"));
  await byName.child.waitForOutput(`Cannot use sentinel ${sentinel.address}: WRONGPASS`);
});
