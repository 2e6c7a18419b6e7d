// Tests what a replica's master can learn from its handshake, and do with it. The replica logs in as a lesser user.
import { expect, test } from "bun:test";
import { type AddressInfo, connect, createServer } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startFakeMaster } from "../../support/replication/fakemaster.ts";
import { attachReplica, replicationInfo } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Flags, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const access = {
  password: "master-secret",
  config: [
    "user replica on >replica-secret +psync +replconf +ping",
    "masteruser replica",
    "masterauth replica-secret",
    "repl-diskless-sync-delay 0",
  ],
};
const start = (flags: Flags = {}) => startSlotmesh(scope, { "cluster-enabled": "no", ...flags }, access);

/** Forwards to a master, and records the replica's requests. `rewrite` changes them on their way. */
async function startRelay(masterPort: number, rewrite = (text: string): string => text) {
  const server = createServer((socket) => {
    const upstream = connect(masterPort, "127.0.0.1").on("error", () => {});
    scope.defer(() => void [socket.destroy(), upstream.destroy()]);
    upstream.pipe(socket).on("error", () => {});
    socket.on("close", () => upstream.destroy());
    socket.on("data", (chunk) => {
      relay.text += chunk.toString("latin1");
      upstream.write(rewrite(chunk.toString("latin1")), "latin1");
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void server.close());
  const relay = { port: (server.address() as AddressInfo).port, text: "" };
  return relay;
}

const valuesIn = (text: string): string[] => text.match(/[0-9a-f]{32}/g) ?? [];

test("a proof is valid only on its own link and for the replica's address, and repeats no value", async () => {
  const announced = { "replica-announce-ip": "127.0.0.1", "replica-announce-port": 1111 };
  const [master, replica] = await Promise.all([start(), start(announced)]);
  const reader = await master.connect();
  const onlyLine = (address: string): Promise<string> =>
    eventually(async () => {
      const info = await replicationInfo(reader);
      return (
        info.get("connected_slaves") === "1" && info.get("slave0")!.startsWith(address) && info.get("slave0")!
      );
    });

  const first = await startRelay(master.port);
  await attachReplica(replica, first);
  expect(await onlyLine("ip=127.0.0.1,port=1111")).not.toContain("unverified");

  const second = await startRelay(master.port, (text) => text.replace("\r\n1111\r\n", "\r\n2222\r\n"));
  await attachReplica(replica, second);
  expect(await onlyLine("ip=127.0.0.1,port=2222")).toContain("unverified=1");
  await attachReplica(
    replica,
    await startRelay(master.port, (text) => text.replace("127.0.0.1", "127.0.0.2")),
  );
  expect(await onlyLine("ip=127.0.0.2,port=1111")).toContain("unverified=1");

  const handshake = (text: string): string => text.slice(0, text.indexOf("*3\r\n$5\r\nPSYNC"));
  const repeated = new Set(valuesIn(handshake(first.text))).intersection(
    new Set(valuesIn(handshake(second.text))),
  );
  expect([...repeated]).toEqual([]);

  await (await replica.connect()).ok("REPLICAOF", "NO", "ONE");
  await eventually(async () => (await replicationInfo(reader)).get("connected_slaves") === "0");
  await reader.ok("CONFIG", "SET", "repl-diskless-sync-delay", 60);
  (await master.connect()).write(`${handshake(first.text)}PSYNC ? -1\r\n`);
  expect(await onlyLine("ip=127.0.0.1,port=1111")).toContain("unverified=1");
});

test("a Redis master receives no proof, and a change of the replica's users keeps the link", async () => {
  const [master, replica] = await Promise.all([startRedis7(scope, {}, access), start()]);
  const relay = await startRelay(master.port);
  const client = await attachReplica(replica, relay);
  await client.ok("ACL", "SETUSER", "monitor", "on", ">monitor-secret", "+info");
  const acks = (): number => relay.text.split("ACK").length;
  const before = acks();
  await eventually(() => acks() >= before + 2);
  expect(valuesIn(relay.text.slice(0, relay.text.indexOf("PSYNC")))).toEqual([]);
  expect(relay.text.match(/PSYNC|PROOF/g)).toEqual(["PSYNC"]);
});

test("a master's stream can neither change nor read the users and settings of its replica", async () => {
  const rdb = Buffer.from(
    `+FULLRESYNC ${"7".repeat(40)} 0\r\n$18\r\nREDIS0010\xff${"\0".repeat(8)}`,
    "latin1",
  );
  const script = (call: string): string[] => [
    "EVAL",
    `redis.call('RPUSH', 'errors', redis.pcall(${call}).err)`,
    "0",
  ];
  const streams = [
    [["ACL", "SETUSER", "added"]],
    [["CONFIG", "SET", "requirepass", "other"]],
    [script("'ACL', 'SETUSER', 'added'"), script("'ACL', 'LIST'"), script("'CONFIG', 'GET', 'requirepass'")],
  ];
  const master = await startFakeMaster(
    scope,
    (socket, attempt) => void socket.write(Buffer.concat([rdb, ...streams[attempt]!.map(encodeRequest)])),
    (socket, [name]) => name === "AUTH" && socket.write("+OK\r\n"),
  );
  const replica = await start({ replicaof: `127.0.0.1 ${master.port}` });
  const client = await replica.connect();
  await eventually(async () => (await client.ask("LLEN", "errors")) === 3);
  expect(await client.ask("LRANGE", "errors", 0, -1)).toEqual(
    Array(3).fill(expect.stringContaining("not allowed from script")),
  );
  expect(await client.ask("ACL", "USERS")).toEqual(["default", "replica"]);
  expect(await client.ask("CONFIG", "GET", "requirepass")).toEqual(["requirepass", "master-secret"]);
});
