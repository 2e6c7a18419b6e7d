// Tests a proxy whose event loop stalls. Replies that arrive during the stall wait unread in the proxy's
// sockets, and their requests must not time out.
import { expect, test } from "bun:test";
import { blockMs } from "../../../src/io/clock.ts";
import { encodeRequest } from "../../../src/resp/encode.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { FixedShards } from "../../../src/proxy/upstream/fixed-shards.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const TIMEOUT_MS = 200;

test("a shard that replied during a stall of the proxy does not time out and is not ejected", async () => {
  const server = await startRedis(scope);
  const [settings] = readSettings(
    `a:
  listen: 127.0.0.1:1
  timeout: ${TIMEOUT_MS}
  auto_eject_hosts: true
  server_failure_limit: 1
  servers: [${server.address}:1 one, 127.0.0.1:1:1 two]
`,
    "proxy.yml",
  );
  const shards = new FixedShards(settings!, new Log(`${tempDir(scope)}/log`, Date.now), () => {});
  scope.defer(() => shards.stop());
  const [shard] = shards.shards;
  const link = shard!.link({ protocol: 2, database: 0 }, 0);
  const ask = (): Promise<string> =>
    new Promise((resolve) => {
      const take = (bytes: Uint8Array, from: number, to: number): void =>
        resolve(Buffer.from(bytes.subarray(from, to)).toString());
      link.send({ take, fail: (error) => resolve(error.message) }, encodeRequest(["PING"]));
    });
  expect(await ask()).toBe("+PONG\r\n");
  server.child.kill("SIGSTOP");
  const answer = ask();
  await eventually(() => link.sent.count === 1 && link.queuedBytes === 0, "the request is sent");
  server.child.kill("SIGCONT");
  blockMs(TIMEOUT_MS * 2);
  Bun.spawnSync(["redis-cli", "-p", String(server.port), "ping"]); // When this returns, the server has also replied to the proxy's PING.
  expect(await answer).toBe("+PONG\r\n");
  expect(shard!.ejectionCount).toBe(0);
});
