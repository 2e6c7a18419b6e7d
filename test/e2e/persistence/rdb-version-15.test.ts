// RDB version 15 in real processes: as a snapshot, as the base of an AOF, from a master, and in the copy commands.
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { encodeRequest } from "../../../src/resp/encode.ts";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli } from "../../support/copy/cli.ts";
import { eventually } from "../../support/eventually.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import {
  keyRecord,
  referringForms,
  selfContainedForms,
  templateRecord,
  version15File,
} from "../../support/rdb/template-forms.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const [NAMES, VALUES] = [
  ["age", "name"],
  ["42", "Ann"],
];
const HASH = ["age", "42", "name", "Ann"];
const FILE = version15File(
  [templateRecord(0, NAMES), ...referringForms(0, VALUES).map((form, i) => keyRecord(`k${i}`, form))],
  true,
);
const RESTORE = encodeRequest([
  "RESTORE",
  "k2",
  0,
  payload(selfContainedForms(NAMES, VALUES)[0]!, 15, () => 0n),
  "REPLACE",
]);
const SINGLE = { "cluster-enabled": "no" };

test("a server starts from a snapshot, and restore writes the file to Redis 7.0", async () => {
  const dir = tempDir(scope);
  const path = join(dir, "dump.rdb");
  writeFileSync(path, FILE);
  const [server, redis] = await Promise.all([startSlotmesh(scope, SINGLE, { dir }), startRedis7(scope)]);
  expect((await mustRunCli(["restore", path, redis.address, "--yes"])).output).not.toContain("Warning");
  await mustRunCli(["verify", path, redis.address]);
  for (const client of await Promise.all([server.connect(), redis.connect()]))
    for (const key of ["k0", "k1"]) expect(await client.must("HGETALL", key)).toEqual(HASH);
});

test("a server starts from an AOF, and its Redis 7.0 replica gets a large RESTORE", async () => {
  const dir = tempDir(scope);
  const files = {
    "base.rdb": FILE,
    "incr.aof": RESTORE,
    "appendonly.aof.manifest": "file base.rdb seq 1 type b\nfile incr.aof seq 1 type i\n",
  };
  mkdirSync(join(dir, "appendonlydir"));
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(dir, "appendonlydir", name), content);
  const server = await startSlotmesh(
    scope,
    { ...SINGLE, appendonly: "yes", "repl-diskless-sync-delay": 0 },
    { dir },
  );
  const client = await server.connect();
  const replica = await (await startRedis7(scope)).connect();
  await replica.must("REPLICAOF", "127.0.0.1", server.port);
  await eventually(async () => (await replica.ask("DBSIZE")) === 3);
  for (const key of ["k0", "k1", "k2"]) expect(await replica.must("HGETALL", key)).toEqual(HASH);
  const names = Array.from({ length: 20_000 }, (_, i) => `field ${i}`);
  await client.must(
    "RESTORE",
    "large",
    0,
    Buffer.from(payload(selfContainedForms(names, names)[3]!, 15, () => 0n)),
  );
  await eventually(async () => (await replica.ask("HLEN", "large")) === names.length);
  expect(await replica.must("HGET", "large", "field 19999")).toBe("field 19999");
});

test("a replica loads the snapshot and the stream of its master, also after a restart", async () => {
  const master = createServer((socket) => {
    scope.defer(() => void socket.destroy());
    socket
      .on("error", () => {})
      .on("data", (data) => {
        for (const [, name] of data.toString().matchAll(/\n(PING|REPLCONF(?!\r\n\$3\r\nACK)|PSYNC)\r/g)) {
          if (name !== "PSYNC") socket.write(name === "PING" ? "+PONG\r\n" : "+OK\r\n");
          else
            socket.write(
              Buffer.concat([
                Buffer.from(`+FULLRESYNC ${"a".repeat(40)} 0\r\n$${FILE.length}\r\n`),
                FILE,
                RESTORE,
              ]),
            );
        }
      });
  });
  await new Promise<void>((resolve) => master.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void master.close());
  const flags = { ...SINGLE, appendonly: "yes" };
  const server = await startSlotmesh(scope, flags);
  const replica = await server.connect();
  await replica.must("REPLICAOF", "127.0.0.1", (master.address() as AddressInfo).port);
  await eventually(async () => (await replica.ask("DBSIZE")) === 3);
  await eventually(async () =>
    (await replica.text("INFO", "persistence")).includes("aof_rewrite_in_progress:0"),
  );
  await server.child.stop();
  const restarted = await (await startSlotmesh(scope, flags, { dir: server.dir })).connect();
  for (const key of ["k0", "k1", "k2"]) expect(await restarted.must("HGETALL", key)).toEqual(HASH);
});
