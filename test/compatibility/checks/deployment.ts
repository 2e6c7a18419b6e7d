// Checks the files of `slotmesh init`, pinned databases, their backup, and an AOF with timestamps.
import { expect, test } from "bun:test";
import { copyFileSync, readFileSync } from "node:fs";
import type { Scope } from "../../support/cleanup.ts";
import { ask, Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type HostPorts, hostPorts, startHost } from "../host.ts";
import { YEAR_2100_MS } from "../dataset.ts";
import { type Release, restore, storedIdentity, storedPath } from "../stored.ts";
import { commandRunner, START_MS, startNode } from "../subject.ts";
import { redate } from "../certificates.ts";

/** The host's folder in a deployment, which has the output of `slotmesh init` in init/ and the data in host/. */
const HOST_FOLDER = "init/hosts/127.0.0.1";
const PROFILE = "--profile init/admin.profile";

/** Connects to a deployment as one of the users of `slotmesh init`. */
async function logIn(scope: Scope, dir: string, port: number, username: "admin" | "app"): Promise<Client> {
  const password = readFileSync(`${dir}/init/${username}.password`, "utf8").trim();
  const client = await Client.open(port, {
    username,
    password,
    tls: { ca: readFileSync(`${dir}/init/ca.crt`) },
  });
  scope.defer(() => client.close());
  return client;
}

async function expectDataset(client: Client): Promise<void> {
  const homes = {
    wohnung: "home:1",
    '@city:{""}': "home:2",
    "ismissing(@city)": "home:3",
    "@rooms:[4 9]": "home:2",
    "ismissing(@rooms)": "home:3",
  };
  for (const [query, key] of Object.entries(homes)) {
    // A search is rejected while its index is being built.
    const reply = await eventually(
      () => client.must("FT.SEARCH", "homes", query, "NOCONTENT", "DIALECT", 2),
      START_MS,
    );
    expect(reply, query).toEqual([1, key]);
  }
  await client.ok("SELECT", 1);
  expect(await client.ask("LRANGE", "jobs", 0, -1)).toEqual(["a", "b", "c"]);
  expect(await client.ask("GET", "name")).toBe("one");
  expect(await client.ask("PEXPIRETIME", "name")).toBe(YEAR_2100_MS);
  await client.ok("SELECT", 2);
  expect(await client.ask("MGET", "name", "a", "b")).toEqual(["two", "1", "1"]);
  await client.ok("SELECT", 15);
  expect(await client.ask("GET", "name")).toBe("fifteen");
}

/** Reads deployment/, backup/ and flushed/. */
export function checkDeployment(scope: Scope, release: Release): void {
  const exits = commandRunner(scope);

  function restoreDeployment(ports: HostPorts): string {
    const dir = restore(scope, release, "deployment", ports.nodes);
    for (const file of ["init/ca.crt", `${HOST_FOLDER}/node.crt`])
      redate(`${dir}/${file}`, `${dir}/init/ca.key`);
    copyFileSync(`${dir}/init/ca.crt`, `${dir}/${HOST_FOLDER}/ca.crt`);
    return dir;
  }

  async function expectDeployment(dir: string, ports: HostPorts): Promise<void> {
    const host = await startHost(scope, `${dir}/host`, ports, [], `${dir}/${HOST_FOLDER}/slotmesh.conf`);
    for (const [i, port] of ports.nodes.entries()) {
      const node = await logIn(scope, dir, port, "admin");
      const { id } = storedIdentity(release, `deployment/host/node-${i + 1}/nodes.conf`);
      expect(await node.ask("CLUSTER", "MYID")).toBe(id);
      expect(await node.ask("CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
      expect(await node.ask("ACL", "USERS")).toEqual(["added", "admin", "app", "default", "node"]);
      const keyspace = await node.text("INFO", "keyspace");
      expect<unknown>(keyspace.match(/^db[1-9]\d*/gm)).toEqual(i === 0 ? ["db15"] : ["db1", "db2"]);
    }
    await expectDataset(await logIn(scope, dir, ports.proxy, "app"));
    await exits(0, `verify ${restore(scope, release, "backup")} ${PROFILE}`, dir);
    expect((await host.stop()).code).toBe(0);
  }

  test("a host from init keeps its nodes, databases, users and settings, and equals its backup", async () => {
    const ports = await hostPorts();
    await expectDeployment(restoreDeployment(ports), ports);
  });

  test("init renews the certificates and adds a host, and keeps the secrets", async () => {
    const ports = await hostPorts();
    const dir = restoreDeployment(ports);
    const read = (file: string): string => readFileSync(`${dir}/${file}`, "utf8");
    const kept = ["ca.crt", "ca.key", "admin.password", "app.password", "shared.conf", "users.acl"].map(
      (file) => `init/${file}`,
    );
    const [before, certificate] = [kept.map(read), read(`${HOST_FOLDER}/node.crt`)];
    await exits(0, "init init --renew", dir);
    expect(read(`${HOST_FOLDER}/node.crt`)).not.toBe(certificate);
    await expectDeployment(dir, ports);

    await exits(0, "init init --hosts 127.0.0.2", dir);
    expect(kept.map(read)).toEqual(before);
    expect(read("init/hosts/127.0.0.2/shared.conf")).toBe(read("init/shared.conf"));
    for (const host of ["127.0.0.1", "127.0.0.2"])
      expect(read("init/admin.profile")).toContain(`address ${host}:${ports.nodes[0]}\n`);
  });

  test.each([
    ["a backup", "backup", "."],
    ["the AOFs", "deployment/host", "node-1 node-2"],
  ])("one server is restored from %s of a cluster with pinned databases", async (_, name, sources) => {
    const [server, { nodes }] = [await startNode(scope, ["server"]), await hostPorts()];
    await exits(0, `restore ${sources} 127.0.0.1:${server.port} --yes`, restore(scope, release, name, nodes));
    await expectDataset(await server.connect());
    await server.stop();
  });

  test("an AOF is restored up to a time, and up to its flush", async () => {
    const dir = restore(scope, release, "flushed");
    const log = readFileSync(
      storedPath(release, "flushed/appendonlydir/appendonly.aof.1.incr.aof"),
      "latin1",
    );
    const earlySeconds = log
      .split("early")[0]!
      .match(/(?<=#TS:)\d+/g)!
      .at(-1);
    const server = await startNode(scope, ["server"]);
    const restoring = `restore appendonlydir 127.0.0.1:${server.port} --yes`;
    await exits(0, `${restoring} --until ${earlySeconds}`, dir);
    expect(await ask(server, "MGET", "early", "late", "after")).toEqual(["1", null, null]);
    expect(await ask(server, "SET", "early", "newer")).toBe("OK");
    await exits(0, `${restoring} --before-flush --flushes 1 --keep-existing`, dir);
    expect(await ask(server, "MGET", "early", "late", "after")).toEqual(["newer", "2", null]);
    await server.stop();
  });
}
