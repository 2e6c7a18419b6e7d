// Tests that a proxy in front of a cluster serves requests only once it has the slot map.
import { expect, test } from "bun:test";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
/** Delay of the CLUSTER SLOTS reply. Longer than any other wait during startup. */
const SLOW_MS = 700;

/**
 * Starts a fake single-node cluster that delays its CLUSTER SLOTS reply and answers all other requests with
 * `value`.
 */
function startSlowNode(port: number): void {
  const slots = `*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$9\r\n127.0.0.1\r\n:${port}\r\n`;
  const startedAtMs = performance.now();
  const server = Bun.listen<{ last: Promise<unknown> }>({
    hostname: "127.0.0.1",
    port,
    socket: {
      open: (socket) => void (socket.data = { last: Promise.resolve() }),
      data(socket, chunk) {
        for (const request of chunk.toString().split("*").slice(1)) {
          const isSlow = request.includes("SLOTS");
          const isTime = (): boolean => !isSlow || performance.now() > startedAtMs + SLOW_MS;
          socket.data.last = socket.data.last
            .then(() => eventually(isTime))
            .then(() => socket.write(isSlow ? slots : "$5\r\nvalue\r\n"));
        }
      },
    },
  });
  scope.defer(() => server.stop(true));
}

test("requests succeed despite a slow CLUSTER SLOTS reply, at startup and when a reload switches clusters", async () => {
  const [port = 0, ...nodes] = await freePorts(3);
  const proxy = new Proxy(new Log(`${tempDir(scope)}/log`, Date.now));
  scope.defer(() => proxy.stop());
  let client: Client | undefined;
  for (const node of nodes) {
    startSlowNode(node);
    const settings = `a:\n  listen: 127.0.0.1:${port}\n  cluster: [127.0.0.1:${node}]\n`;
    const applied = proxy.apply(readSettings(settings, "proxy.yml"));
    client ??= await eventually(() => Client.open(port));
    expect(await client.ask("GET", "key")).toBe("value");
    await applied;
    expect(await client.ask("GET", "key")).toBe("value");
  }
  client!.close();
});
