// Under Node, an argument of the default `proto-max-bulk-len` is longer than the longest string.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const TOO_LONG = "-ERR a key, a name or an option exceeds";

const startUnderNode = () =>
  startSlotmesh(scope, { "cluster-enabled": "no", engine: "release" }, { runtime: "node" });

test("a key that does not fit in a string gets an error", async () => {
  const client = await (await startUnderNode()).connect();
  expect(await client.ask("EXISTS", "key", Buffer.alloc(2 ** 29, "x"))).toStartWith(TOO_LONG);
  expect(await client.ask("PING")).toBe("PONG");
});

longTest(
  "a name that does not fit in a string gets an error, and a value of that size is stored",
  async () => {
    const long = Buffer.alloc(2 ** 29, "x");
    const server = await startUnderNode();
    const [client, monitor] = await Promise.all([server.connect(), server.connect()]);
    expect(await client.ask(long)).toStartWith("-ERR unknown command");
    expect(await client.ask("CLIENT", "SETNAME", long)).toStartWith(TOO_LONG);
    expect(await client.ask("EVAL", "return 1", long)).toStartWith(TOO_LONG);
    expect(await client.ask("SUBSCRIBE", "channel", long)).toStartWith(TOO_LONG);
    await monitor.ok("MONITOR");
    monitor.pause();
    await client.ok("SET", "key", long);
    monitor.close();
    const proxy = await startProxy(scope, { servers: serverLines([server]) }, { runtime: "node" });
    const proxied = await proxy.connect();
    expect(await proxied.ask("CLIENT", "SETNAME", long)).toStartWith(TOO_LONG);
    expect(await proxied.ask("STRLEN", "key")).toBe(long.length);
  },
);

test("MONITOR shows a value of several pieces as one word", async () => {
  const server = await startSlotmesh(scope, { "cluster-enabled": "no" });
  const [client, monitor] = await Promise.all([server.connect(), server.connect()]);
  await monitor.ok("MONITOR");
  await client.ok("SET", "key", 'a"\x01'.repeat(50_000));
  expect((await monitor.read()).raw.toString()).toEndWith(
    ` "key" "${String.raw`a\"\x01`.repeat(50_000)}"\r\n`,
  );
});
