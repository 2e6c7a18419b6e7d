// Checks expiring hash fields in both RDB dialects, users, and the directory of a TLS cluster.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { writeDevCertificates } from "../../../src/io/tls/dev-certificates.ts";
import type { Scope } from "../../support/cleanup.ts";
import { Client, type ConnectOptions } from "../../support/client.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa, validDays } from "../../support/tls.ts";
import { type Release, restore, storedIdentity } from "../stored.ts";
import { consecutivePorts, spawnSlotmesh, START_MS, startNode, startSupervisor } from "../subject.ts";
import { YEAR_2100_MS } from "../dataset.ts";

type Field = readonly [name: string, value: string, expiresAtMs: number];
const NO_EXPIRY = -1;

/** A listpack and a hashtable, each with expiring and permanent fields. */
const HASHES: Readonly<Record<string, readonly Field[]>> = {
  "app:small": [
    ["later", "1", YEAR_2100_MS + 5000],
    ["permanent", "héllo", NO_EXPIRY],
    ["sooner", "", YEAR_2100_MS],
  ],
  "app:large": Array.from({ length: 20 }, (_, i) => [
    `f${i}`,
    `${i}`.padEnd(70, "."),
    i % 3 === 0 ? NO_EXPIRY : YEAR_2100_MS - i,
  ]),
};

const OPS = { username: "ops", password: "ops-secret" } as const;

/** The other users of the stored TLS cluster exist only in the nodes' files. */
const TLS_CLUSTER_FLAGS = [
  ..."--masters 1 --tls --json --cluster-node-timeout 60000".split(" "),
  `--user ops on >${OPS.password} ~* &* +@all`,
  `--masteruser=${OPS.username}`,
  `--masterauth=${OPS.password}`,
];

async function connect(scope: Scope, port: number, options: ConnectOptions = {}): Promise<Client> {
  const client = await Client.open(port, options);
  scope.defer(() => client.close());
  return client;
}

async function expectHashes(client: Client, hashes = HASHES): Promise<void> {
  for (const [key, fields] of Object.entries(hashes)) {
    const names = fields.map(([name]) => name);
    expect(((await client.ask("HKEYS", key)) as string[]).toSorted()).toEqual(names.toSorted());
    expect(await client.ask("HMGET", key, ...names)).toEqual(fields.map(([, value]) => value));
    expect(await client.ask("HPEXPIRETIME", key, "FIELDS", names.length, ...names)).toEqual(
      fields.map((field) => field[2]),
    );
  }
}

/** @param client a connection that has not authenticated */
async function expectUsers(client: Client): Promise<void> {
  const outcomes = [
    ["PING", "-NOAUTH"],
    ["AUTH retired secret", "-WRONGPASS"],
    ["AUTH app old", "OK"],
    ["AUTH app pässword", "OK"],
    ["SET app:key 1", "OK"],
    ["EXISTS shared:key", "0"],
    ["SET shared:key 1", "-NOPERM"],
    ["RPUSH log:key 1", "1"],
    ["LLEN log:key", "-NOPERM"],
    ["PUBLISH news 1", "0"],
    ["PUBLISH other 1", "-NOPERM"],
    ["FLUSHALL", "-NOPERM"],
  ] as const;
  for (const [request, start] of outcomes)
    expect(String(await client.ask(...request.split(" "))), request).toStartWith(start);
}

/** Reads dialect-redis/, dialect-valkey/, acl-file/, user-lines/ and tls-cluster/. */
export function checkFieldsAndUsers(scope: Scope, release: Release): void {
  describe.each(["redis", "valkey"])("rdb-dialect %s", (dialect) => {
    test.each(["no", "yes"])(
      "expiring fields and released entries load with appendonly %s",
      async (appendonly) => {
        const dir = restore(scope, release, `dialect-${dialect}`);
        const server = await startNode(scope, ["server"], { "cluster-enabled": "no", appendonly }, { dir });
        const client = await server.connect();
        await expectHashes(client, { ...HASHES, appended: HASHES["app:small"]! });
        expect(await client.ask("XPENDING", "stream", "workers", "-", "+", 10)).toEqual([
          ["1-1", "ann", expect.any(Number), 1],
          ["2-1", "", expect.any(Number), 1],
        ]);
        expect(await client.ask("DBSIZE")).toBe(4);
        await server.stop();
      },
    );
  });

  test.each(["acl-file", "user-lines"])("users keep their passwords and permissions: %s", async (name) => {
    const [port] = await consecutivePorts(1);
    const server = spawnSlotmesh(scope, ["server", `${restore(scope, release, name, [port])}/server.conf`]);
    await server.waitForOutput("Ready to accept connections", START_MS);
    await expectUsers(await connect(scope, port));
    await server.stop();
  });

  // The stored certificates are valid for one year. At any other date, the start replaces them.
  test.each(
    variants(
      [
        { certificates: "the stored", validity: undefined },
        { certificates: "expired", validity: validDays(-400, -35) },
        { certificates: "future", validity: validDays(35, 400) },
      ],
      0,
    ),
  )("a TLS cluster with $certificates certificates keeps its nodes, keys and users", async ({ validity }) => {
    const ports = await consecutivePorts(2);
    const dir = restore(scope, release, "tls-cluster", ports);
    if (validity !== undefined) {
      const { pem } = new TestCa(tempDir(scope), validity).issue("node", validity);
      writeDevCertificates({ ca: pem.ca, server: pem, client: pem }, `${dir}/dev-tls`);
    }
    const supervisor = await startSupervisor(scope, ports[0], [...TLS_CLUSTER_FLAGS, "--dir", dir]);
    const tls = { ca: readFileSync(`${dir}/dev-tls/ca.crt`) };
    for (const [i, port] of ports.entries()) {
      const client = await connect(scope, port, { ...OPS, tls });
      expect(await client.ask("CLUSTER", "MYID")).toBe(
        storedIdentity(release, `tls-cluster/node-${i + 1}/nodes.conf`).id,
      );
      expect(await client.ask("ACL", "USERS")).toEqual(["app", "default", "ops", "retired"]);
      await client.ok("READONLY");
      await expectHashes(client);
    }
    await expectUsers(await connect(scope, ports[0], { tls }));
    expect((await supervisor.stop()).code).toBe(0);
  });
}
