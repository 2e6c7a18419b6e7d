// Station 2: three sentinels fail over a master, and clients find the new master in three ways. The scripts of
// docs/operators/sentinel/ only print their changes here, because applying them needs root.
import { beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { untilCaughtUp } from "../../support/replication/replication.ts";
import {
  MASTER,
  masterPort,
  replaceMaster,
  startReplicated,
  watch,
} from "../../support/replication/sentinels.ts";
import { ROOT, type Server } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const dir = tempDir(scope);
const log = join(dir, "scripts.log");
const hasIp = Bun.which("ip") !== null;
let [master, replica]: Server[] = [];
let sentinels: Server[];

/** Writes a script that logs its arguments, and what the named scripts of the manual would do. */
function writeScript(name: string, ...examples: readonly string[]): string {
  const lines = [
    "#!/bin/sh",
    `exec >> '${log}'`,
    'echo "$@"',
    "export DRY_RUN=1 VIRTUAL_IP=192.0.2.100/24 INTERFACE=lo",
    ...examples.map((example) => `'${ROOT}docs/operators/sentinel/${example}' "$@"`),
  ];
  writeFileSync(join(dir, name), `${lines.join("\n")}\n`, { mode: 0o755 });
  return join(dir, name);
}

async function expectLogged(text: string): Promise<void> {
  await eventually(
    () => expect(readFileSync(log, "utf8")).toContain(text) ?? true,
    `a script logs '${text}'`,
  );
}

beforeAll(async () => {
  [master, replica] = await startReplicated(scope, ["slotmesh", "slotmesh"]);
  const reconfigure = writeScript("reconfigure.sh", "nsupdate.sh", ...(hasIp ? ["virtual-ip.sh"] : []));
  sentinels = await watch(scope, [master!, replica!], ["slotmesh", "slotmesh", "slotmesh"], {
    lines: [
      `sentinel notification-script ${MASTER} ${writeScript("notify.sh")}`,
      `sentinel client-reconfig-script ${MASTER} ${reconfigure}`,
    ],
  });
  const client = await master!.connect();
  await client.ok("SET", "key", "value");
  await untilCaughtUp(client, await replica!.connect());
  await replaceMaster(sentinels, master!);
});

test("the sentinels promote the replica, and a client that asks a sentinel finds it", async () => {
  for (const sentinel of sentinels) expect(await masterPort(await sentinel.connect())).toBe(replica!.port);
  const client = await replica!.connect();
  expect(await client.ask("SET", "key", "new", "GET")).toBe("value");
});

test("the notification script receives the failure and the switch", async () => {
  await expectLogged(`+odown master ${MASTER} 127.0.0.1 ${master!.port}`);
  await expectLogged(`+switch-master ${MASTER} 127.0.0.1 ${master!.port} 127.0.0.1 ${replica!.port}`);
});

test("the reconfiguration script points a DNS name at the new master", async () => {
  await expectLogged(`start 127.0.0.1 ${master!.port} 127.0.0.1 ${replica!.port}`);
  await expectLogged(`update add ${MASTER}.redis.cache.example.internal. 2 A 127.0.0.1`);
});

test.skipIf(!hasIp)("the reconfiguration script binds a virtual IP address to the new master", async () => {
  await expectLogged("ip addr add 192.0.2.100/24 dev lo");
});
