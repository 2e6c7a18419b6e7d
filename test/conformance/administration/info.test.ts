// Compares INFO and MEMORY STATS with redis-server. Monitoring tools depend on the field names.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Server, startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const startBoth = (): Promise<Server[]> =>
  Promise.all([startRedis(scope), startSlotmesh(scope, { "cluster-enabled": "no" })]);

test("INFO has all of Redis's fields, in the same order", async () => {
  const servers = await startBoth();
  const [theirs, ours] = await Promise.all(
    servers.map(async (server) => {
      const text = await (await server.connect()).text("INFO", "everything");
      const names = text.split("\r\n").map((line) => line.replace(/:.*/, ""));
      return names.filter((name) => !/^(cmdstat|latency_percentiles)_/.test(name)); // per-command fields have no defined order
    }),
  );
  const known = new Set(theirs);
  expect(ours!.filter((name) => known.has(name))).toEqual(theirs!);
});

test("MEMORY STATS has Redis's fields, in the same order", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const client = await server.connect();
      await client.ok("SET", "k", "v");
      const { value } = await client.reply("MEMORY", "STATS");
      if (value.kind !== "array") throw new Error("MEMORY STATS did not return an array");
      return value.items.map((item, i) =>
        i % 2 === 0 && item.kind === "bulk" ? String(item.bytes) : item.kind,
      );
    }),
  );
  expect(ours).toEqual(theirs!);
});

test("INFO counts blocked clients and blocked clients with a timeout", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const [client, ...waiting] = await Promise.all(Array.from({ length: 5 }, () => server.connect()));
      const requests = [["BLPOP", "l", "0"], ["BLPOP", "l", "100"], ["XREAD", "BLOCK", "100000", "STREAMS", "s", "$"], ["WAIT", "1", "0"]]; // prettier-ignore
      for (const [i, request] of requests.entries()) waiting[i]!.write(encodeRequest(request));
      let text = "";
      const wait = async (): Promise<boolean> =>
        (text = await client!.text("INFO", "clients")).includes("blocked_clients:4\r");
      await eventually(wait, "all four clients are blocked");
      return /clients_in_timeout_table:\d+/.exec(text)?.[0];
    }),
  );
  expect(ours).toBe(theirs!);
});

test("INFO latencystats lists executed commands even if no percentiles are configured", async () => {
  const [theirs, ours] = await Promise.all(
    (await startBoth()).map(async (server) => {
      const client = await server.connect();
      await client.ok("CONFIG", "SET", "latency-tracking-info-percentiles", "");
      await client.ok("SET", "k", "v");
      return client.text("INFO", "latencystats");
    }),
  );
  expect(ours!.split("\r\n").toSorted()).toEqual(theirs!.split("\r\n").toSorted());
  expect(ours).toContain("latency_percentiles_usec_set:\r\n");
});
