// A node that requires a login accepts only bus peers that prove a password.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { type Connection, PORT } from "../connection.ts";
import { type Directives, Server } from "../server.ts";
import { scenario } from "../steps.ts";

const NODE_TIMEOUT_MS = 600;
const PROTECTED_MODE = "cluster-bus-port-protected-mode";
const ALL = ["~*", "&*", "+@all"];

interface Peer {
  readonly server: Server;
  readonly admin: Connection;
}

/** Starts a node, and a connection that stays logged in whatever happens to the passwords. */
async function startPeer(
  sim: Simulation,
  number: number,
  directives: Directives = {},
  network?: string,
): Promise<Peer> {
  const base = { "cluster-node-timeout": NODE_TIMEOUT_MS, save: "" };
  const server = new Server(sim, number, { ...base, ...directives }, network).start();
  await sim.until("the node answers", async () => /PONG|NOAUTH/.test(String(await server.call("PING"))));
  const admin = server.connect();
  if (directives["requirepass"] !== undefined) await admin.must("AUTH", directives["requirepass"]);
  return { server, admin };
}

const setPassword = ({ admin }: Peer, password: string): Promise<unknown> =>
  admin.must("CONFIG", "SET", "requirepass", password);

/** Leaves only named users: an administrator, an application and a replica. */
async function setUsers({ admin }: Peer): Promise<void> {
  await admin.mustAll([
    ["ACL", "SETUSER", "admin", "on", ">admin-password", ...ALL],
    ["ACL", "SETUSER", "app", "on", ">app-password", ...ALL, "-@dangerous"],
    ["ACL", "SETUSER", "replica", "on", ">replica-password", "+psync", "+replconf", "+ping"],
    ["AUTH", "admin", "admin-password"],
    ["ACL", "SETUSER", "default", "off"],
  ]);
}

const meet = (from: Peer, to: Peer): Promise<unknown> =>
  from.admin.must("CLUSTER", "MEET", to.server.host, PORT);

/** Returns the number of peers with which each node is linked, after enough time to connect. */
async function linkCounts(sim: Simulation, ...peers: readonly Peer[]): Promise<number[]> {
  await sim.sleep(4 * NODE_TIMEOUT_MS);
  const views = await Promise.all(peers.map(({ admin }) => admin.must("CLUSTER", "NODES")));
  const isLinked = (line: string): boolean => / connected/.test(line) && !/myself|handshake|fail/.test(line);
  return views.map((view) => String(view).split("\n").filter(isLinked).length);
}

for (const [name, directives] of Object.entries({
  "no password": {},
  "another password": { requirepass: "guess" },
  "another masterauth": { masterauth: "guess" },
}))
  scenario(`a node with ${name} cannot join, and the server keeps serving`, async (sim) => {
    const server = await startPeer(sim, 1, { requirepass: "secret" });
    const other = await startPeer(sim, 2, directives);
    await meet(other, server);
    expect(await linkCounts(sim, server, other)).toEqual([0, 0]);
    expect(await server.admin.must("SET", "key", "value")).toBe("OK");
    expect(sim.lines.filter((line) => line.includes(` ${server.server.name} `)).join()).toContain(
      `${PROTECTED_MODE} no`,
    );
    await meet(server, other);
    expect(await linkCounts(sim, server, other)).toEqual([0, 0]);
  });

for (const [name, directives] of Object.entries({
  requirepass: { requirepass: "secret" },
  "only masterauth": { masterauth: "secret" },
  "protected mode off": { requirepass: "secret", [PROTECTED_MODE]: "no" },
}))
  scenario(`a node with the password and ${name} joins, whichever side sends MEET`, async (sim) => {
    const server = await startPeer(sim, 1, { requirepass: "secret" });
    const [first, second] = [await startPeer(sim, 2, directives), await startPeer(sim, 3, directives)];
    await meet(first, server);
    await meet(server, second);
    expect(await linkCounts(sim, server, first, second)).toEqual([2, 2, 2]);
  });

scenario(
  "with ACL users only, an administrator's password admits a peer, and no other password does",
  async (sim) => {
    const [a, b] = [await startPeer(sim, 1), await startPeer(sim, 2)];
    for (const peer of [a, b]) {
      await setUsers(peer);
      await peer.admin.must("CONFIG", "SET", "masteruser", "replica", "masterauth", "replica-password");
    }
    const app = await startPeer(sim, 3, { requirepass: "app-password" });
    const replica = await startPeer(sim, 4, { masterauth: "replica-password" });
    for (const peer of [b, app, replica]) await meet(peer, a);
    expect(await linkCounts(sim, a, b, app, replica)).toEqual([1, 1, 0, 0]);
  },
);

scenario("a default user that may not administer the cluster does not open the bus", async (sim) => {
  const [a, b] = [await startPeer(sim, 1), await startPeer(sim, 2)];
  await setUsers(a);
  await a.admin.must("ACL", "SETUSER", "default", "on", "-@dangerous");
  await meet(b, a);
  expect(await linkCounts(sim, a, b)).toEqual([0, 0]);
});

scenario("a password that is set on a live cluster excludes the node that lacks it", async (sim) => {
  const [a, b, c] = [await startPeer(sim, 1), await startPeer(sim, 2), await startPeer(sim, 3)];
  for (const peer of [b, c]) await meet(peer, a);
  expect(await linkCounts(sim, a, b, c)).toEqual([2, 2, 2]);
  for (const peer of [a, b]) await setPassword(peer, "secret");
  expect(await linkCounts(sim, a, b, c)).toEqual([1, 1, 0]);
  await setPassword(c, "secret");
  expect(await linkCounts(sim, a, b, c)).toEqual([2, 2, 2]);
});

scenario("links outlast a slow rotation, after which the old password admits no peer", async (sim) => {
  const old = { requirepass: "old" };
  const [a, b, c] = [
    await startPeer(sim, 1, old),
    await startPeer(sim, 2, old),
    await startPeer(sim, 3, old),
  ];
  await meet(a, b);
  expect(await linkCounts(sim, a, b)).toEqual([1, 1]);
  await setPassword(a, "new");
  expect(await linkCounts(sim, a, b)).toEqual([1, 1]);
  await setPassword(b, "new");
  await a.admin.must("DEBUG", "CLUSTERLINK", "KILL", "ALL", String(await b.admin.must("CLUSTER", "MYID")));
  await meet(c, a);
  expect(await linkCounts(sim, a, b, c)).toEqual([1, 1, 0]);
});

scenario("protected mode off admits any peer until it is turned on, node by node", async (sim) => {
  const open = { requirepass: "secret", [PROTECTED_MODE]: "no" };
  const [a, b, c] = [await startPeer(sim, 1, open), await startPeer(sim, 2, open), await startPeer(sim, 3)];
  for (const peer of [b, c]) await meet(peer, a);
  expect(await linkCounts(sim, a, b, c)).toEqual([2, 2, 2]);
  await a.admin.must("CONFIG", "SET", PROTECTED_MODE, "yes");
  expect(await linkCounts(sim, a, b, c)).toEqual([1, 2, 1]);
  await b.admin.must("CONFIG", "SET", PROTECTED_MODE, "yes");
  expect(await linkCounts(sim, a, b, c)).toEqual([1, 1, 0]);
});

scenario("protected mode refuses the bus peers of other machines, like their clients", async (sim) => {
  const [server, other] = [await startPeer(sim, 1), await startPeer(sim, 2, {}, "10.0.0")];
  await server.admin.must("CONFIG", "SET", "protected-mode", "yes");
  await meet(other, server);
  expect(await linkCounts(sim, server, other)).toEqual([0, 0]);
  expect(await server.admin.must("SET", "key", "value")).toBe("OK");
  expect(sim.lines.join()).toContain("is in protected mode");

  await server.admin.must("CONFIG", "SET", "protected-mode", "no");
  await meet(other, server);
  expect(await linkCounts(sim, server, other)).toEqual([1, 1]);
});
