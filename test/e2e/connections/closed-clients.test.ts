// Tests that a blocked client takes no element once its close has reached the server's machine. The server is
// stopped meanwhile, so it finds the close and the push in one event-loop iteration.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { variants } from "../../support/repetitions.ts";
import type { Runtime } from "../../support/install/runtimes.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const SETUPS: [Runtime, string][] = [
  ["bun", "always"],
  ["bun", "never"],
  ["node", "never"],
  ["deno", "never"],
];

async function start(runtime: Runtime, poller: string) {
  const dir = tempDir(scope);
  const { flags, pem } = new TestCa(dir).issue();
  const [path, tlsPort] = [join(dir, "s.sock"), await freePort()];
  const server = await startSlotmesh(
    scope,
    { ...flags, "tls-port": tlsPort, unixsocket: path, "cluster-enabled": "no" },
    { runtime, env: { SLOTMESH_POLLER: poller } },
  );
  const connect = {
    TCP: () => server.connect(),
    "a Unix socket": () => server.connect({ path }),
    TLS: () => Client.open(tlsPort, { tls: pem }),
  };
  return { server, connect };
}

describe.each(variants(SETUPS, 0, 2))("under %s with SLOTMESH_POLLER=%s", (runtime, poller) => {
  let started: ReturnType<typeof start> | undefined;
  // Node cannot look past the unread input of a TLS socket.
  const transports = ["TCP", "a Unix socket", ...(runtime === "node" ? [] : ["TLS" as const])] as const;

  async function blockWorker(transport: (typeof transports)[number]) {
    const { server, connect } = await (started ??= start(runtime, poller));
    const [worker, producer] = [await connect[transport](), await server.connect()];
    const untilBlocked = (count: number) =>
      eventually(async () => (await producer.text("INFO")).includes(`\nblocked_clients:${count}`));
    await producer.must("DEL", "queue");
    worker.write("BLPOP queue 0\r\n");
    await untilBlocked(1);
    return { child: server.child, worker, producer, untilBlocked };
  }

  describe.each([...transports])("over %s", (transport) => {
    test.each([0, 1, 3000])("a close behind %d more requests loses no element", async (count) => {
      const { child, worker, producer, untilBlocked } = await blockWorker(transport);
      child.kill("SIGSTOP");
      await worker.writeSplit(Buffer.from("PING\r\n".repeat(count)), []);
      worker.close();
      await worker.closed;
      await producer.writeSplit(Buffer.from("RPUSH queue job\r\n"), []);
      child.kill("SIGCONT");
      await producer.read();
      await untilBlocked(0);
      expect(await producer.ask("LLEN", "queue")).toBe(1);
    });

    test("a client with unread requests gets its element, and then their replies", async () => {
      const { child, worker, producer } = await blockWorker(transport);
      child.kill("SIGSTOP");
      await producer.writeSplit(Buffer.from("RPUSH queue job\r\n"), []);
      await worker.writeSplit(Buffer.from("PING\r\nQUIT\r\n"), []);
      child.kill("SIGCONT");
      expect(String(await worker.untilClosed())).toEndWith("job\r\n+PONG\r\n+OK\r\n");
    });
  });
});
