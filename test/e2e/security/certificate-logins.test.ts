// The tools on a cluster whose nodes and operator log in by certificate. The tests run in order.
import { beforeAll, expect, test } from "bun:test";
import { requireReplicationAccess, supervisorLogin } from "../../../src/cli/cluster/access.ts";
import { fileScope } from "../../support/cleanup.ts";
import { start } from "../../support/config/configuration.ts";
import { run } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const ca = new TestCa(tempDir(scope));
const [tls, ops, second] = [ca.issue("first"), ca.issue("ops"), ca.issue("second")];
const ALL = "on ~* &* +@all";
const USERS = { default: "off", ops: ALL, first: ALL, second: ALL };
const FLAGS = {
  "tls-cluster": "yes",
  "tls-replication": "yes",
  "tls-auth-clients-user": "CN",
};
let master: Server;

function aclFile(changes: Readonly<Record<string, string | undefined>> = {}): string {
  const users = Object.entries({ ...USERS, ...changes }).filter(([, rules]) => rules !== undefined);
  return ca.write(users.map(([name, rules]) => `user ${name} ${rules}\n`).join(""));
}

async function cli(...args: string[]): Promise<string> {
  const { output, code } = await run([
    ...slotmesh(TESTED_RUNTIME),
    ...args,
    "--port",
    String(master.port),
    ...ops.cliArgs,
    "--yes",
  ]);
  return `${output}exit ${code}`;
}

const apply = (changes: Parameters<typeof aclFile>[0]): Promise<string> =>
  cli("acl", "apply", aclFile(changes));

beforeAll(async () => {
  master = await startSlotmesh(scope, { ...FLAGS, aclfile: aclFile() }, { tls });
});

test("an unknown CN is logged, and INFO counts each kind of denial", async () => {
  const admin = await master.connect();
  const client = await master.connect({ tls: ca.issue("unknown").pem });
  expect(await client.ask("PING")).toStartWith("-NOAUTH");
  expect(String(await admin.ask("ACL", "LOG"))).toStartWith(
    "count,1,reason,tls-cert,context,toplevel,object,,username,unknown,",
  );
  await admin.ok("ACL", "SETUSER", "app", "on", ">right", "+get", "+publish");
  const requests = { "AUTH app wrong": 2, "AUTH app right": 1, PING: 3, "GET k": 4, "PUBLISH c m": 5 };
  for (const [request, count] of Object.entries(requests))
    for (let i = 0; i < count; i++) void (await client.ask(...request.split(" ")));
  const counts = String(await admin.ask("INFO", "stats")).match(/(?<=acl_access_denied_)\S+/g)!;
  expect(counts.join(" ")).toBe("auth:2 cmd:3 key:4 channel:5 tls_cert:1");
});

test("add-node adds a replica without users, unless the replica ignores certificates", async () => {
  const identity = {
    "tls-client-cert-file": second.files.certFile,
    "tls-client-key-file": second.files.keyFile,
  };
  const added = await startSlotmesh(
    scope,
    { ...FLAGS, ...identity, "tls-auth-clients-user": "off" },
    { tls, config: ["hz 10"] },
  );
  const add = (): Promise<string> => cli("add-node", added.address, "--replica-of", "fewest");
  expect(await add()).toMatch(/set its tls-auth-clients.*exit 1/s);
  await (await added.connect()).ok("CONFIG", "SET", "tls-auth-clients-user", "CN");
  expect(await add()).toEndWith("full sync.\nexit 0");
});

test("acl apply keeps the user of every node's certificate", async () => {
  expect(await apply({ second: undefined })).toMatch(/deletes the user second.*certificate.*exit 1/s);
  expect(await apply({ first: `${ALL} -psync` })).toMatch(/denies psync to the user first.*exit 1/s);
  expect(await apply({ ops: "off" })).toMatch(/disables the user ops.*exit 1/s);
});

test("without CONFIG GET, acl apply keeps the users of connected replicas", async () => {
  const limited = `${ALL} -config|get`;
  expect(await apply({ ops: `${limited} nopass` })).toEndWith("exit 0");
  expect(await apply({ ops: limited, second: "off" })).toMatch(/disables the user second.*exit 1/s);
});

test("the supervisor accepts the user of the nodes' certificate", () => {
  const configWith = (aclfile: string) =>
    start(
      Object.entries({ ...FLAGS, ...tls.flags, "tls-port": 6380, aclfile }).flatMap(([name, value]) => [
        `--${name}`,
        String(value),
      ]),
    );
  expect(supervisorLogin(configWith(aclFile()))).toMatchObject({ password: "", commonName: "first" });
  requireReplicationAccess(configWith(aclFile()));
  expect(() => requireReplicationAccess(configWith(aclFile({ first: "on" })))).toThrow("cannot replicate");
});
