// Benchmark: CPU time per request of `slotmesh rest`, against an empty HTTP handler on the same runtime.
// The API also makes a round trip to the server. Concurrent requests share its system calls, and a single
// connection cannot.
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { Scope } from "../test/support/cleanup.ts";
import { commandOf, type Runtime, slotmesh } from "../test/support/install/runtimes.ts";
import { freePort } from "../test/support/ports.ts";
import { spawn } from "../test/support/process.ts";
import { startRedis7 } from "../test/support/servers.ts";
import { tempDir } from "../test/support/temp.ts";
import { processorMs, type Target, VALUE_BYTES, withScope } from "./load.ts";
import { type Findings, inTurns, median, type Options, pairedRatio, times } from "./report.ts";

const TOKEN = "0123456789abcdef".repeat(3);
const REQUESTS = 50_000;
const VALUE = "v".repeat(VALUE_BYTES);

const NODE_HTTP = `import { createServer } from "node:http";
createServer((request, response) => response.end("{}")).listen(Number(process.argv[2]), "127.0.0.1", () => console.log("ready"));`;
const BUN_SERVE = `Bun.serve({ port: Number(process.argv[2]), hostname: "127.0.0.1", fetch: () => new Response("{}") });
console.log("ready");`;

const BASELINES = [
  { name: "Node, node:http", runtime: "node", source: NODE_HTTP },
  { name: "Bun, node:http", runtime: "bun", source: NODE_HTTP },
  { name: "Bun, Bun.serve", runtime: "bun", source: BUN_SERVE },
] as const;

const LOADS = [
  { name: "GET, 50 connections", connections: 50, command: ["get", "key"] },
  { name: "SET, 50 connections", connections: 50, command: ["set", "key", VALUE] },
  { name: "GET, 1 connection", connections: 1, command: ["get", "key"] },
] as const;

type Load = (typeof LOADS)[number];

/** Returns a request as @upstash/redis sends it under Node. The client pipelines single commands too. */
function requestOf({ command }: Load): string {
  const body = JSON.stringify([command]);
  const headers = [
    "host: 127.0.0.1",
    "connection: keep-alive",
    "Content-Type: application/json",
    `authorization: Bearer ${TOKEN}`,
    "Upstash-Encoding: base64",
    "Upstash-Telemetry-Runtime: node@v26.0.0",
    "Upstash-Telemetry-Platform: unknown",
    "Upstash-Telemetry-Sdk: @upstash/redis@v1.0.0",
    "upstash-sync-token: 1",
    "accept: */*",
    "accept-language: *",
    "sec-fetch-mode: cors",
    "user-agent: node",
    "pragma: no-cache",
    "cache-control: no-cache",
    "accept-encoding: gzip, deflate",
    `content-length: ${body.length}`,
  ];
  return `POST /pipeline HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n${body}`;
}

/** Sends `count` requests on one connection, each after the previous response. */
function drive(port: number, request: string, count: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let remaining = count;
    let response = "";
    const socket = connect(port, "127.0.0.1").setNoDelay().setEncoding("latin1").on("error", reject);
    socket.on("close", () =>
      remaining === 0 ? resolve() : reject(new Error(`the connection closed: ${response}`)),
    );
    socket.on("data", (chunk: string) => {
      response += chunk;
      if (!response.includes("}")) return;
      if (!response.startsWith("HTTP/1.1 200") || response.includes('"error"')) {
        socket.destroy();
        return;
      }
      response = "";
      if (--remaining > 0) socket.write(request);
      else socket.destroy();
    });
    socket.write(request);
  });
}

/** Returns the target's CPU time per request, in microseconds. */
async function measure({ port, pid }: Target, load: Load, requests: number): Promise<number> {
  const { connections } = load;
  const beforeMs = processorMs(pid);
  await Promise.all(
    Array.from({ length: connections }, () => drive(port, requestOf(load), requests / connections)),
  );
  return ((processorMs(pid) - beforeMs) * 1000) / requests;
}

async function startEmpty(scope: Scope, runtime: Runtime, source: string): Promise<Target> {
  const [file, port] = [join(tempDir(scope), "empty.mjs"), await freePort()];
  writeFileSync(file, source);
  const child = spawn(scope, [...commandOf(runtime, file), String(port)]);
  await child.waitForOutput("ready");
  return { name: "empty handler", port, pid: child.pid };
}

async function startRest(scope: Scope, runtime: Runtime, address: string): Promise<Target> {
  const port = await freePort();
  const command = [...slotmesh(runtime), "rest", address, "--http-port", String(port)];
  const child = spawn(scope, command, { env: { SLOTMESH_REST_TOKEN: TOKEN } });
  await child.waitForOutput(`:${port}`);
  return { name: "slotmesh rest", port, pid: child.pid };
}

export function run({ isQuick, rounds }: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const requests = REQUESTS / (isQuick ? 10 : 1);
    const server = await startRedis7(scope);
    await (await server.connect()).ok("SET", "key", VALUE);
    const figures: Record<string, number> = {};
    const rows: string[][] = [];
    for (const { name, runtime, source } of BASELINES) {
      const [empty, rest] = await Promise.all([
        startEmpty(scope, runtime, source),
        startRest(scope, runtime, server.address),
      ]);
      for (const target of [empty, rest]) await measure(target, LOADS[0], REQUESTS / 2); // JIT warm-up
      for (const load of LOADS) {
        const [emptyUs = [], restUs = []] = await inTurns([empty, rest], rounds, (target) =>
          measure(target, load, requests),
        );
        const [title, ratio] = [`${name}: ${load.name}`, pairedRatio(restUs, emptyUs)];
        figures[`${title}: CPU time against an empty handler's`] = ratio;
        rows.push([title, median(emptyUs).toFixed(1), median(restUs).toFixed(1), times(ratio)]);
      }
    }
    const table = {
      title: "HTTP API: CPU microseconds per request",
      note: `Requests as @upstash/redis sends them, with values of ${VALUE_BYTES} bytes. The CPU time of the redis-server behind the API is not included.`,
      columns: ["", "empty handler", "slotmesh rest", "ratio"],
      rows,
    };
    return { tables: [table], figures };
  });
}
