// Aggregations and their cursors through the proxy and the HTTP API.
import { expect, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { startRelay } from "../../support/copy/rewriting-relay.ts";
import { eventually } from "../../support/eventually.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import type { Plain } from "../../support/resp.ts";
import { loopback, startRest } from "../../support/rest-client.ts";
import { valueIn } from "../../support/search/bare-node.ts";

const scope = fileScope();
const CREATE = "FT.CREATE i SCHEMA n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2".split(
  " ",
);
/** These keys are on all three masters. */
const KEYS = ["app:1", "app:2", "app:3", "app:4", "other"];
/** Four ASCII characters are a FLOAT32 that JSON can carry. The vectors ascend with `n`. */
const vectorOf = (n: number): string => `aa${n}@`;
const WRITES = KEYS.map((key, n) => ["HSET", key, "n", n, "v", vectorOf(n)]);
const SUM = "FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 @n AS sum".split(" ");
const OPEN_CURSOR = "FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 1".split(" ");
const HYBRID = `FT.HYBRID i SEARCH absent VSIM @v $v KNN 2 K 2 PARAMS 2 v ${vectorOf(4)}`.split(" ");

type Chunk = [table: [total: number, ...rows: Plain[]], cursorId: number];

async function connectProxy(port: number): Promise<Client> {
  const client = await (await startInProcessProxy(scope, { cluster: [`127.0.0.1:${port}`] })).connect();
  await eventually(async () => (await client.ask("EXISTS", "other")) === 0);
  await client.mustAll([CREATE, ...WRITES]);
  return client;
}

test("the proxy and a read-only HTTP token aggregate a whole cluster, and can take turns on a cursor", async () => {
  await using cluster = await startCluster({ replicas: 0, config: { "cluster-node-timeout": 60_000 } });
  const proxy = await connectProxy(cluster.ports[0]!);
  const rest = await (await startRest(scope, loopback(...cluster.ports))).as({ readOnly: true });
  for (const [opener, other] of [
    [proxy, rest],
    [rest, proxy],
  ] as const) {
    expect(await opener.must(...SUM)).toEqual([1, ["sum", "10"]]);
    const nearest = valueIn((await opener.must(...HYBRID)) as Plain, "results") as Plain[];
    expect(nearest.map((row) => valueIn(row, "__key"))).toEqual([KEYS[4]!, KEYS[3]!]);

    const [table, id] = (await opener.must(...OPEN_CURSOR)) as Chunk;
    expect(table).toEqual([KEYS.length, ["n", "0"]]);
    expect(await other.must("FT.CURSOR", "READ", "i", id)).toEqual([[1, ["n", "1"]], id]);
    expect(await opener.must("FT.CURSOR", "READ", "i", id)).toEqual([[1, ["n", "2"]], id]);
    expect(await other.must("FT.CURSOR", "DEL", "i", id)).toBe("OK");
    expect(await proxy.ask("FT.CURSOR", "READ", "i", id)).toStartWith("-Cursor not found");
  }
});

test("neither the proxy nor the HTTP API repeats a read of a cursor whose reply was lost", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 0 });
  const direct = await Client.open(cluster.ports[0]!);
  scope.defer(() => direct.close());
  let losesNextRead = false;
  const relay = await startRelay(scope, cluster.ports[0]!, async ([command]) => {
    if (command !== "FT.CURSOR" || !losesNextRead) return undefined;
    losesNextRead = false;
    await direct.must("CLIENT", "KILL", "TYPE", "normal");
    return "";
  });
  await direct.must("CONFIG", "SET", "cluster-announce-port", relay.port);
  const proxy = await connectProxy(relay.port);
  const rest = await startRest(scope, loopback(relay.port));
  for (const client of [proxy, rest]) {
    const [, id] = (await direct.must(...OPEN_CURSOR)) as Chunk;
    losesNextRead = true;
    await expect(client.must("FT.CURSOR", "READ", "i", id)).rejects.toThrow("ERR shard");
    expect(await direct.must("FT.CURSOR", "READ", "i", id)).toEqual([[1, ["n", "2"]], id]);
  }
});
