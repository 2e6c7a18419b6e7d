// Runs Debian's prometheus-redis-exporter against slotmesh and redis-server. The exporter must report the
// same metrics for both servers, and `metrics-port` must serve them too.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { spawn } from "../../support/process.ts";
import { type Server, startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const EXPORTER = "prometheus-redis-exporter";
const isInstalled = Bun.which(EXPORTER) !== null;
const DATA = [
  ["SET", "string", "1", "EX", 1000],
  ["PFADD", "visitors", "a", "b"],
  ["GEOADD", "places", 13.5, 38.1, "a", 14, 39, "b"],
  ["XADD", "stream", "1-1", "field", "value"],
  ["XADD", "stream", "2-1", "field", "value"],
  ["XGROUP", "CREATE", "stream", "group", 0],
  ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", 1, "STREAMS", "stream", ">"],
  ["CONFIG", "SET", "latency-monitor-threshold", 1],
  ["DEBUG", "SLEEP", "0.01"],
] as const;

/** Loads `DATA` into the server and returns the exported metric values, keyed by name and labels. */
async function scrapeMetrics(server: Server): Promise<Map<string, string>> {
  const client = await server.connect();
  for (const request of DATA) await client.must(...request);
  expect(await client.ask("GET")).toStartWith("-ERR");
  const port = await freePort();
  const flags = {
    "redis.addr": `redis://127.0.0.1:${server.port}`,
    "web.listen-address": `127.0.0.1:${port}`,
    "check-single-keys": "visitors,places",
    "check-single-streams": "stream",
  };
  spawn(scope, [EXPORTER, "-export-client-list", ...Object.entries(flags).map(([k, v]) => `-${k}=${v}`)]);
  let text = "";
  await eventually(async () => {
    text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return true;
  }, "the exporter responds");
  return parseMetrics(text);
}

function parseMetrics(text: string): Map<string, string> {
  const lines = text.split("\n").filter((line) => line.startsWith("redis_"));
  return new Map(lines.map((line) => line.split(/ (?=[^ ]+$)/) as [string, string]));
}

const names = (metrics: Map<string, string>): string[] =>
  [...new Set([...metrics.keys()].map((name) => name.replace(/\{.*/, "")))].toSorted();

test.skipIf(!isInstalled)(
  "the exporter reports the same metrics for slotmesh and Redis",
  async () => {
    const [theirs, ours] = [
      await scrapeMetrics(await startRedis(scope)),
      await scrapeMetrics(await startSlotmesh(scope, { "cluster-enabled": "no" })),
    ];
    // slotmesh has no Keysizes section.
    expect(names(ours)).toEqual(names(theirs).filter((name) => !name.includes("_distrib_")));
    expect(ours.get("redis_up")).toBe("1");
    expect(ours.get('redis_exporter_last_scrape_error{err=""}')).toBe("0");
    // Compare the values that come from XINFO and from the commands that count a key's elements.
    const keyMetrics = (metrics: Map<string, string>): string[] =>
      [...metrics]
        .filter(([name]) => /stream|redis_key_size/.test(name) && !/idle|cmd=/.test(name))
        .map((pair) => pair.join(" "))
        .toSorted();
    expect(keyMetrics(ours)).toEqual(keyMetrics(theirs));
    expect(keyMetrics(ours).length).toBeGreaterThan(10);
  },
  60_000,
);

/** The exporter's series that `metrics-port` lacks, by reason. */
const OMITTED = {
  "describes the exporter": /^redis_(exporter|target_scrape|last_key_groups)_/,
  "needs an option of the exporter": /^redis_(key_|stream_|connected_clients_details)/,
  "is a constant in slotmesh":
    /fork|cow_size|children|io_thread|defrag_(key|misses)|keys_cached|sanitizations|expires_tracked/,
  "repeats the command counters": /^redis_latency_percentiles_usec_(sum|count)/,
};

test.skipIf(!isInstalled)(
  "metrics-port serves the exporter's series",
  async () => {
    const port = await freePort();
    const flags = {
      "cluster-enabled": "no",
      "metrics-port": port,
      maxclients: 77,
      maxmemory: "1gb",
      "replica-read-only": "no",
      "replica-serve-stale-data": "yes",
    };
    const server = await startSlotmesh(scope, flags);
    await (
      await server.connect()
    ).ok("REPLICAOF", "127.0.0.1", (await startRedis(scope, { "repl-diskless-sync-delay": 3600 })).port);
    const exported = await scrapeMetrics(server);
    const served = parseMetrics(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text());
    const missing = names(exported).filter((name) => !names(served).includes(name));
    expect(missing.filter((name) => !Object.values(OMITTED).some((pattern) => pattern.test(name)))).toEqual(
      [],
    );
    for (const [series, value] of exported)
      if (/^redis_(config_max|slave_info)/.test(series))
        expect([series, Number(served.get(series))]).toEqual([series, Number(value)]);
  },
  60_000,
);
