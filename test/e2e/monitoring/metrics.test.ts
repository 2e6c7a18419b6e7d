// Tests the Prometheus endpoint on `metrics-port`. The metrics have the same names as in redis_exporter.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { exchange } from "../../support/connections/half-close.ts";
import { freePort } from "../../support/ports.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test("INFO and CLUSTER INFO fields are exported as metrics", async () => {
  const port = await freePort();
  const server = await startSlotmesh(scope, { "metrics-port": port });
  const client = await server.connect();
  await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await client.ok("SET", "a", "1", "EX", 1000);
  expect(await client.ask("GET")).toStartWith("-ERR wrong number");
  const response = await fetch(`http://127.0.0.1:${port}/metrics`);
  expect(response.headers.get("content-type")).toStartWith("text/plain; version=0.0.4");
  const text = await response.text();
  const values = new Map(text.split("\n").map((line) => line.split(/ (?=[^ ]+$)/) as [string, string]));
  const metric = (name: string): number => Number(values.get(`redis_${name}`));
  expect(metric("up")).toBe(1);
  expect(metric("connected_clients")).toBe(1);
  expect(metric("memory_used_bytes")).toBeGreaterThan(100_000);
  expect(metric('db_keys{db="db0"}')).toBe(1);
  expect(metric('db_keys_expiring{db="db0"}')).toBe(1);
  expect(metric('commands_total{cmd="set"}')).toBe(1);
  expect(metric('errors_total{err="ERR"}')).toBe(1);
  expect(metric("cluster_slots_assigned")).toBe(16384);
  expect(text).toContain("# TYPE redis_commands_processed_total counter\n");
  expect(text).toMatch(/^redis_instance_info\{role="master",redis_version="8\.8\.0",/m);
  expect(text).toContain('redis_latency_percentiles_usec{cmd="set",quantile="99.9"}');
  await client.ok("CONFIG", "SET", "latency-tracking-info-percentiles", "");
  expect(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).not.toMatch(
    /latency_percentiles|NaN/,
  );
});

test("an error code with special characters becomes one valid label", async () => {
  const port = await freePort();
  const client = await (
    await startSlotmesh(scope, { "metrics-port": port, "cluster-enabled": "no" })
  ).connect();
  const codes = ["quota:user=7,count=-1,limit=5", "x\r\nused_memory:7\r\n", 'a"}\\', "é€", "a:b", "a#b"];
  for (const code of codes)
    expect(await client.ask("EVAL", "return {err=ARGV[1]}", 0, Buffer.from(`${code} exceeded`))).toStartWith(
      "-",
    );
  const response = await fetch(`http://127.0.0.1:${port}/metrics`);
  expect(response.status).toBe(200);
  const text = await response.text();
  expect(text.match(/^redis_errors_total.*/gm)?.toSorted()).toEqual([
    'redis_errors_total{err="a\\"}\\\\"} 1',
    'redis_errors_total{err="a_b"} 2',
    'redis_errors_total{err="quota_user=7,count=-1,limit=5"} 1',
    'redis_errors_total{err="x"} 1',
    'redis_errors_total{err="é€"} 1',
  ]);
  expect(text).not.toContain("redis_memory_used_bytes 7\n");
  expect(await client.ask("PING")).toBe("PONG");
});

test("replication metrics are labelled with the address of the master or replica", async () => {
  const ports = [await freePort(), await freePort()];
  const [master, replica] = await Promise.all(
    ports.map((port) => startSlotmesh(scope, { "metrics-port": port, "cluster-enabled": "no" })),
  );
  await attachReplica(replica!, master!);
  const [ofMaster, ofReplica] = await Promise.all(
    ports.map(async (port) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()),
  );
  const link = `\\{slave_ip="127.0.0.1",slave_port="${replica!.port}",slave_state="\\w+"\\} \\d+\n`;
  expect(ofMaster).toMatch(new RegExp(`\nredis_connected_slave_offset_bytes${link}`));
  expect(ofMaster).toMatch(new RegExp(`\nredis_connected_slave_lag_seconds${link}`));
  const masterLabels = `{master_host="127.0.0.1",master_port="${master!.port}"}`;
  expect(ofReplica).toContain(`\nredis_master_link_up${masterLabels} 1\n`);
  expect(ofReplica).toContain(`\nredis_master_sync_in_progress${masterLabels} 0\n`);
  expect(ofReplica).toContain(`\nredis_slave_repl_offset${masterLabels} `);
});

test("a query string, HEAD and a half-closed client are served", async () => {
  const port = await freePort();
  await startSlotmesh(scope, { "metrics-port": port });
  expect(await exchange(port, "GET /metrics?x=1 HTTP/1.1\r\n\r\n")).toMatch(
    /^HTTP\/1.1 200 OK\r\n.*\nredis_up 1\n/s,
  );
  expect(await exchange(port, "HEAD /metrics HTTP/1.1\r\n\r\n")).toMatch(
    /^HTTP\/1.1 200 OK\r\n.*Content-Length: \d{4,}\r\nConnection: close\r\n\r\n$/s,
  );
  expect(await exchange(port, "GET /metricsx HTTP/1.1\r\n\r\n")).toStartWith("HTTP/1.1 404 ");
  expect(await exchange(port, "")).toBe("");
});

test("other paths and methods return 404", async () => {
  const port = await freePort();
  await startSlotmesh(scope, { "metrics-port": port });
  expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(404);
  expect((await fetch(`http://127.0.0.1:${port}/metrics`, { method: "POST" })).status).toBe(404);
});

test("CONFIG SET opens, changes and closes the metrics port, and keeps the old port on failure", async () => {
  const server = await startSlotmesh(scope);
  const client = await server.connect();
  const [first, second] = [await freePort(), await freePort()];
  const isServed = (port: number): Promise<boolean> =>
    fetch(`http://127.0.0.1:${port}/metrics`).then(
      ({ ok }) => ok,
      () => false,
    );
  await client.ok("CONFIG", "SET", "metrics-port", first);
  expect(await isServed(first)).toBe(true);
  await client.ok("CONFIG", "SET", "metrics-port", second, "hz", 20);
  expect([await isServed(first), await isServed(second)]).toEqual([false, true]);
  expect(await client.ask("CONFIG", "SET", "metrics-port", server.port)).toContain(
    "Unable to listen on this port",
  );
  expect(await client.ask("CONFIG", "SET", "metrics-port", first, "hz", "often")).toContain("hz");
  expect([await isServed(first), await isServed(second)]).toEqual([false, true]);
  expect(await client.ask("CONFIG", "GET", "metrics-port")).toEqual(["metrics-port", String(second)]);
  await client.ok("CONFIG", "SET", "metrics-port", 0);
  expect(await isServed(second)).toBe(false);
});
