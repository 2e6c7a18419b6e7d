// Slow proxy tests: compatibility with Debian's redis-py (python3-redis), and a node that leaves the cluster
// behind the proxy. The second test is slow because it must wait until the proxy asks that particular node
// for the topology, which happens rarely.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { startCluster } from "../../support/cluster.ts";
import { run } from "../../support/process.ts";
import { hasRedisPy, PYTHON } from "../../support/libraries/python.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();

const SCRIPT = `
import sys, redis
client = redis.Redis(port=int(sys.argv[1]), db=1, decode_responses=True)
names = {"name%d" % n: str(n) for n in range(500)}
assert client.mset(names)
assert client.mget(list(names)) == list(names.values())
assert sorted(client.scan_iter("name*", count=50)) == sorted(names)
pipe = client.pipeline(transaction=False)
for name in names: pipe.append(name, "x")
assert len(pipe.execute()) == 500
assert client.delete(*names) == 500
def add(pipe):
    value = int(pipe.get("{c}ount") or 0)
    pipe.multi()
    pipe.set("{c}ount", value + 1)
for _ in range(50): client.transaction(add, "{c}ount")
assert client.get("{c}ount") == "50"
messages = client.pubsub()
messages.subscribe("news")
assert messages.get_message(timeout=5)["type"] == "subscribe"
client.publish("news", "hello")
assert messages.get_message(timeout=5)["data"] == "hello"
client.rpush("list", "a")
assert client.blpop("list", 1) == ("list", "a")
print("all well")
`;

test.skipIf(!hasRedisPy)(
  "redis-py works through the proxy as it does with a single server",
  async () => {
    const shards = await Promise.all([0, 1, 2].map(() => startRedis(scope)));
    const proxy = await startProxy(scope, { hash_tag: "{}", servers: serverLines(shards) });
    const { output } = await run([PYTHON, "-c", SCRIPT, String(proxy.port)]);
    expect(output).toBe("all well\n");
  },
  60_000,
);

test("the proxy sends no writes to a node that has left the cluster and serves all slots alone", async () => {
  const { servers, nodes } = await startCluster(scope, { ours: 6 }, 1);
  const leaver = nodes.find(({ flags }) => flags.includes("slave"))!;
  const proxy = await startProxy(scope, { cluster: [`127.0.0.1:${leaver.port}`, servers[0]!.address] });
  const client = await proxy.connect();
  await client.ok("SET", "before", 1);
  const alone = await Client.open(leaver.port);
  await alone.ok("CLUSTER", "RESET", "HARD");
  const asked = async (): Promise<number> =>
    Number(/cmdstat_cluster\|slots:calls=(\d+)/.exec(await alone.text("INFO", "commandstats"))?.[1] ?? 0);
  const before = await asked();
  let written = 0;
  while ((await asked()) < before + 2) await client.ok("SET", `key${written++}`, 1);
  for (let i = 0; i < 100; i++) await client.ok("SET", `key${written++}`, 1);
  expect(await alone.ask("DBSIZE")).toBe(0);
  alone.close();
}, 120_000);
