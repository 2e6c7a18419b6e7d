// Tests `slotmesh acl apply`, and the handling of users by `status` and `add-node`. The tests share a cluster of
// a slotmesh master and a redis-server replica, and run in order.
import { beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { run } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { ownAllSlots, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const dir = tempDir(scope);
const aclfile = `${dir}/master.acl`;
const PASSWORD = "hunter2";
const FLAGS = { "cluster-enabled": "yes", masteruser: "peer", masterauth: PASSWORD };
const WITH_REDIS = { "cluster-bus-port-protected-mode": "no" };
const ALL = `on >${PASSWORD} ~* &* +@all`;
const USERS = {
  ops: ALL,
  peer: ALL,
  app: `on >${PASSWORD} ~é:* +@all -@dangerous +info -waitaof (%R~log:* +get +strlen +client|setinfo)`,
};
let master: Server;
let replica: Server;

async function cli(...args: string[]) {
  const [command = "", ...rest] = args;
  const result = await run(
    [...slotmesh(TESTED_RUNTIME), command, "--port", String(master.port), "--user", "ops", ...rest],
    { env: { REDISCLI_AUTH: PASSWORD } },
  );
  expect(result.output).not.toMatch(/hunter|[0-9a-f]{64}/);
  return `${result.output}exit ${result.code}`;
}

function apply(changes: Readonly<Record<string, string | undefined>>, flags = ["--yes"]): Promise<string> {
  const users = Object.entries({ ...USERS, ...changes }).filter(([, rules]) => rules !== undefined);
  writeFileSync(`${dir}/users.acl`, users.map(([name, rules]) => `user ${name} ${rules}\n`).join(""));
  return cli("acl", "apply", `${dir}/users.acl`, ...flags);
}

async function connect(server: Server, user = "ops"): Promise<Client> {
  const client = await server.connect();
  await client.ok("AUTH", user, PASSWORD);
  return client;
}

beforeAll(async () => {
  writeFileSync(aclfile, `user ops ${ALL}\nuser peer ${ALL}\nuser old on nopass\n`);
  [master, replica] = await Promise.all([
    startSlotmesh(scope, { ...FLAGS, ...WITH_REDIS, aclfile }),
    startRedis7(scope, FLAGS, { config: ["acl-pubsub-default allchannels"] }),
  ]);
  await (await connect(master)).ok("ACL", "SETUSER", "default", "reset");
});

test("add-node copies the users to a node that has only the default user", async () => {
  expect(await cli("add-node", replica.address, "--replica-of", "fewest", "--yes")).toMatch(
    /create ops.*full sync.\nexit 0/s,
  );
  expect(await (await connect(replica)).ask("ACL", "USERS")).toEqual(["default", "old", "ops", "peer"]);
});

test("a dry run, an unconfirmed plan and an unsafe file change nothing", async () => {
  expect(await apply({}, ["--dry-run"])).toMatch(/create app: on ~é:\*.*delete old\n.*exit 0/s);
  expect(await apply({}, [])).toMatch(/not confirmed.*exit 1/s);
  expect(await apply({ app: `on ${PASSWORD}` })).toMatch(/users.acl:3: Syntax error.*exit 1/s);
  expect(await apply({ ops: undefined })).toMatch(/deletes the user ops.*exit 1/s);
  expect(await apply({ ops: `${ALL} -acl|save` })).toMatch(/denies acl\|save.*exit 1/s);
  expect(await apply({ peer: "on >hunter3 +@all" })).toMatch(
    /password of the user peer.*replication.*exit 1/s,
  );
  expect(await apply({ app: `${ALL} db=1` })).toMatch(
    new RegExp(`${replica.address} cannot limit the user app to some databases.*exit 1`, "s"),
  );
  expect(await apply({ peer: `${ALL} resetkeys` }, ["--dry-run"])).toContain("unable to migrate slots");
  expect(await apply({ peer: `${ALL} -restore` }, ["--dry-run"])).not.toContain("unable to migrate slots");
  expect(await (await connect(master)).ask("ACL", "USERS")).toEqual(["default", "old", "ops", "peer"]);
});

test("the file is applied on every node, only Redis saves it, and the default user stays disabled", async () => {
  const clients = await Promise.all([connect(master, "peer"), connect(replica, "peer")]);
  expect(await apply({})).toEndWith("match the file on 2 nodes.\nexit 0");
  for (const client of clients)
    expect(await client.ask("ACL", "USERS")).toEqual(["app", "default", "ops", "peer"]);
  expect(readFileSync(`${replica.dir}/server.conf`, "utf8")).toMatch(/user app on .*user default off/s);
  expect(readFileSync(aclfile, "utf8")).not.toContain("user app");
  expect(await apply({}, [])).toMatch(/^The users already match.*\nexit 0/);
});

test("status reports users that differ, unless it may not list them", async () => {
  expect(await cli("status")).not.toContain("users differ");
  await (await connect(replica)).ok("ACL", "SETUSER", "app", "-get");
  expect(await cli("status")).toMatch(/users differ on \d+: app /);
  expect(await cli("status", "--json")).toContain('"differingUsers":["app"]');
  expect(await cli("status", "--user", "app")).toMatch(/^cluster .*1\/1 +none +(-|\d+ B)\nexit \d$/s);
  expect(await apply({})).toContain(`change app: add commands get (on ${replica.address})`);
});

test("add-node refuses a replica that could not authenticate, and needs no file for applied users", async () => {
  const added = await startSlotmesh(scope, WITH_REDIS);
  const add = () => cli("add-node", added.address, "--replica-of", "fewest", "--yes");
  expect(await add()).toMatch(/set its masteruser and masterauth.*exit 1/s);
  await (await added.connect()).ok("CONFIG", "SET", "masteruser", "peer", "masterauth", PASSWORD);
  expect(await add()).toMatch(/^(?!.*a restart loses).*exit 0/s);
  expect(readFileSync(`${added.dir}/nodes.conf.settings`, "utf8")).toContain("app reset");
});

test("an unreachable node is named, and the other nodes are changed", async () => {
  await replica.stop("SIGKILL");
  expect(await apply({ app: undefined })).toMatch(
    new RegExp(`failed on 1 of 3 nodes:\n  skipped: ${replica.address}.*exit 1`, "s"),
  );
  expect(await (await connect(master)).ask("ACL", "USERS")).not.toContain("app");
});

test("rules for databases are applied once every node knows them, unless they stop replication", async () => {
  const client = await connect(master);
  expect(await apply({ peer: `${ALL} db=0` })).toMatch(/denies psync to the user peer.*exit 1/s);
  expect(await apply({ app: `${ALL} db=1` })).toContain("create app");
  expect(await client.ask("ACL", "DRYRUN", "app", "SELECT", 2)).toContain("access database 2");
  expect(await apply({ app: `${ALL} db=1 alldbs` })).toContain("change app: remove rules db=1");
  expect(await client.ask("ACL", "DRYRUN", "app", "SELECT", 2)).toBe("OK");
});

test("add-node with only a password accepts a node without one, unless the node cannot save it", async () => {
  const [first, bare, added] = await Promise.all([
    startSlotmesh(scope),
    startSlotmesh(scope, { masterauth: PASSWORD }),
    startSlotmesh(scope, { masterauth: PASSWORD }, { config: ["hz 10"] }),
  ]);
  await ownAllSlots(first);
  await (await first.connect()).ok("CONFIG", "SET", "requirepass", PASSWORD);
  const add = (address: string) =>
    run(
      [...slotmesh(TESTED_RUNTIME), "add-node", address, first.address, "--replica-of", "fewest", "--yes"],
      {
        env: { REDISCLI_AUTH: PASSWORD },
      },
    );
  expect(await add(bare.address)).toMatchObject({
    code: 1,
    output: expect.stringContaining(`a restart loses the users of ${bare.address}`),
  });
  expect(await (await bare.connect()).ask("PING")).toBe("PONG");
  expect(await add(added.address)).toMatchObject({ code: 0 });
});

test("add-node refuses a node that lacks rules for databases", async () => {
  const [first, added] = await Promise.all([startSlotmesh(scope), startRedis7(scope, FLAGS)]);
  await ownAllSlots(first);
  await (await first.connect()).ok("ACL", "SETUSER", "shop", "db=1");
  const args = ["add-node", added.address, first.address, "--yes"];
  const { code, output } = await run([...slotmesh(TESTED_RUNTIME), ...args]);
  expect([code, output]).toEqual([
    1,
    expect.stringContaining("cannot limit the user shop to some databases"),
  ]);
  expect(await (await added.connect()).ask("ACL", "USERS")).toEqual(["default"]);
});
