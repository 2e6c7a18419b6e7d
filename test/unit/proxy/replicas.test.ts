// Tests `read_from: replica`: the proxy falls back to the master if the replica cannot serve a read.
import { expect, test } from "bun:test";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePorts } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { encodeAddress, startFakeNode } from "./fake-node.ts";

const scope = fileScope();

test.each([
  ["answers", "+replica\r\n", "replica"],
  ["is down", undefined, "master"],
  ["is loading its data", "-LOADING Redis is loading the dataset in memory\r\n", "master"],
  ["has lost its master", "-MASTERDOWN Link with MASTER is down\r\n", "master"],
  ["closes the connection", "", "master"],
])("a read succeeds with a replica that %s", async (_, replicaReply, expected) => {
  const [port = 0, master = 0, replica = 0] = await freePorts(3);
  const slots = `*1\r\n*4\r\n:0\r\n:16383\r\n${encodeAddress(master)}${encodeAddress(replica)}`;
  const writes: string[] = [];
  startFakeNode(scope, master, (name) => {
    if (name === "SET") writes.push(name);
    return name === "SET" ? undefined : name === "CLUSTER" ? slots : "+master\r\n";
  });
  if (replicaReply !== undefined)
    startFakeNode(scope, replica, (name) =>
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
