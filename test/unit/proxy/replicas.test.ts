// Tests `read_from: replica`: the proxy falls back to the master if the replica cannot serve a read.
import { expect, test } from "bun:test";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePorts } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/** Starts a fake node. `answer` maps a command name to its reply, or to undefined to close the connection. */
function startNode(port: number, answer: (name: string) => string | undefined): void {
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port,
    socket: {
      data(socket, chunk) {
        for (const [, name = ""] of chunk.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g)) {
          const reply = answer(name);
          if (reply === undefined) return void socket.end();
          socket.write(reply);
        }
      },
    },
  });
  scope.defer(() => server.stop(true));
}

test.each([
  ["answers", "+replica\r\n", "replica"],
  ["is down", undefined, "master"],
  ["is loading its data", "-LOADING Redis is loading the dataset in memory\r\n", "master"],
  ["has lost its master", "-MASTERDOWN Link with MASTER is down\r\n", "master"],
  ["closes the connection", "", "master"],
])("a read succeeds with a replica that %s", async (_, replicaReply, expected) => {
  const [port = 0, master = 0, replica = 0] = await freePorts(3);
  const encodeAddress = (node: number): string => `*2\r\n$9\r\n127.0.0.1\r\n:${node}\r\n`;
  const slots = `*1\r\n*4\r\n:0\r\n:16383\r\n${encodeAddress(master)}${encodeAddress(replica)}`;
  const writes: string[] = [];
  startNode(master, (name) => {
    if (name === "SET") writes.push(name);
    return name === "SET" ? undefined : name === "CLUSTER" ? slots : "+master\r\n";
  });
  if (replicaReply !== undefined)
    startNode(replica, (name) =>
      name === "GET" ? replicaReply || undefined : name === "CLUSTER" ? slots : "+OK\r\n",
    );
  const proxy = new Proxy(new Log(`${tempDir(scope)}/log`, Date.now));
  scope.defer(() => proxy.stop());
  const settings = `a:\n  listen: 127.0.0.1:${port}\n  read_from: replica\n  cluster: [127.0.0.1:${master}]\n`;
  await proxy.apply(readSettings(settings, "proxy.yml"));
  const client = await Client.open(port);
  scope.defer(() => client.close());
  expect(await client.ask("GET", "key")).toBe(expected);
  // A write that may have been executed is not retried.
  expect(await client.ask("SET", "key", 1)).toMatch(/^-ERR shard .* the connection was lost/);
  expect(writes).toEqual(["SET"]);
});
