// Tests SubscriberLink, the proxy's Pub/Sub connection to a shard, when the shard's master changes.
import { expect, test } from "bun:test";
import { Log } from "../../../src/io/serving/log.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { SubscriberLink } from "../../../src/proxy/upstream/pubsub/subscriber-link.ts";
import { ProxyShard } from "../../../src/proxy/upstream/shard.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/ports.ts";

const scope = fileScope();

test("the link does not subscribe to a master that was replaced while the link was connecting", async () => {
  const ports = await freePorts(2);
  const received = ports.map(() => "");
  for (const [i, port] of ports.entries()) {
    const data = (_: unknown, chunk: Buffer): void => void (received[i] += chunk.toString());
    const server = Bun.listen({ hostname: "127.0.0.1", port, socket: { data } });
    scope.defer(() => server.stop(true));
  }
  const [first, second] = ports.map((port) => ({ host: "127.0.0.1", port }));
  const [settings] = readSettings("a:\n  listen: 127.0.0.1:1\n  servers: [127.0.0.1:1:1]\n", "proxy.yml");
  const shard = new ProxyShard(
    { name: "one", weight: 1, address: first },
    settings!,
    new Log(undefined, Date.now),
    Date.now,
    () => {},
  );
  const link = new SubscriberLink(
    shard,
    () => {},
    () => {},
  );
  scope.defer(() => link.close());
  link.subscribe("channel", "news");
  shard.switchMaster(second!);
  await eventually(() => received[1]!.includes("news"), "the new master receives the subscription");
  expect(received[0]).toBe("");
});
