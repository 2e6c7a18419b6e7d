// Tests what the HTTP API needs from each runtime's HTTP server, with and without TLS.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { type Child, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { RawHttp } from "../../support/rest-client.ts";
import { startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const TOKEN = "token-0123456789ab";
const CASES = RUNTIMES.flatMap((runtime) => [[runtime, "HTTP"] as const, [runtime, "HTTPS"] as const]);

const head = (line: string, headers = ""): string =>
  `${line} HTTP/1.1\r\nAuthorization: Bearer ${TOKEN}\r\n${headers}\r\n`;
const post = (path: string, body: string): string =>
  head(`POST ${path}`, `Content-Length: ${body.length}\r\n`) + body;

// The other files cover plain HTTP on Bun.
describe.each(variants(CASES, 1, 3, 4))("on %s with %s", (runtime, protocol) => {
  let child: Child;
  let open: (request: string) => RawHttp;
  let ask: (...command: string[]) => Promise<string>;

  beforeAll(async () => {
    const server = await startRedis(scope);
    const client = await server.connect();
    const certificate = protocol === "HTTPS" ? new TestCa(tempDir(scope)).issue() : undefined;
    const tls = certificate
      ? ["--http-cert", certificate.files.certFile, "--http-key", certificate.files.keyFile]
      : [];
    const command = [...slotmesh(runtime), "rest", server.address, "--max-body", "1mb", "--json", ...tls];
    child = spawn(scope, command, { env: { SLOTMESH_REST_TOKEN: TOKEN } });
    await child.waitForOutput("}\n");
    const port = Number(/:(\d+)"/.exec(child.output)![1]);
    open = (request) => new RawHttp(scope, port, request, certificate?.pem.ca);
    ask = async (...words) => String(await client.must(...words));
  });

  const untilBlocked = (count: number): Promise<boolean> =>
    eventually(async () => (await ask("INFO", "clients")).includes(`blocked_clients:${count}\r`));

  test("one-byte chunks close a connection only if it has no token", async () => {
    const [header, chunks] = ["Transfer-Encoding: chunked\r\n", "1\r\nx\r\n".repeat(2000)];
    const anonymous = open(`POST /set/chunks HTTP/1.1\r\n${header}\r\n${chunks}`);
    // Newer releases of Node deliver the chunks of one read as one piece, so further chunks arrive one by one.
    const trickle = setInterval(() => anonymous.isClosed || anonymous.socket.write("1\r\nx\r\n"), 2);
    const closed = eventually(() => anonymous.isClosed, 15_000, "a close before the timeout of the body");
    await closed.finally(() => clearInterval(trickle));
    const preflight = "OPTIONS / HTTP/1.1\r\n\r\n";
    await open(`${preflight}${head("POST /set/chunks", header)}${chunks}0\r\n\r\n`).until('"OK"');
    expect(await ask("STRLEN", "chunks")).toBe("2000");
  });

  test("a connection stays open for the next request", async () => {
    const http = open(head("GET /echo/first"));
    await http.until('"first"');
    http.socket.write(head("GET /echo/second"));
    expect(await http.until('"second"')).not.toContain("close");
  });

  test("bytes arrive unchanged", async () => {
    const bytes = "\xff\xc3\xa9".repeat(300_000);
    const resp = "Upstash-Response-Format: resp2\r\n";
    await open(post("/set/..", bytes) + head("GET /get/..", resp)).until(`$900000\r\n${bytes}\r\n`);
    const stream = open(head("GET /subscribe/%ff"));
    await stream.until("data: subscribe,\xff,1");
    stream.socket.destroy();
  });

  test("a refusal precedes the body, and reaches a client that sends the body anyway", async () => {
    const expect100 = "Expect: 100-continue\r\nContent-Length: 1\r\n";
    expect(await open(`POST / HTTP/1.1\r\n${expect100}\r\n`).until("WRONGPASS")).toStartWith("HTTP/1.1 401");
    await open(head("POST /echo", expect100)).until("100 Continue");
    await open(post("/echo", "x".repeat(5_000_000)) + head("GET /ping")).until("PONG");
    await open(head("POST /echo", "Content-Length: 5000000\r\n")).until("max request size exceeded");
    await open(head(`GET /echo/${"a".repeat(60_000)}`)).until('a"}');
  });

  test("a blocked request stops when its client leaves, and delays the requests behind it", async () => {
    const leaving = open(post("/blpop/list", "0") + head("GET /set/behind/1"));
    await untilBlocked(1);
    leaving.socket.destroy();
    await untilBlocked(0);
    expect(await ask("EXISTS", "behind")).toBe("0");
  });

  test("a request waits until the client reads the previous responses", async () => {
    await ask("SETRANGE", "big", "4000000", "x");
    const resp = "Upstash-Response-Format: resp2\r\n";
    const http = open((head("GET /incr/sent") + head("GET /get/big", resp)).repeat(20));
    http.socket.pause();
    await eventually(async () => (await ask("EXISTS", "sent")) === "1");
    for (let i = 0; i < 25; i++) await open(head("GET /ping")).until("PONG");
    expect(Number(await ask("GET", "sent"))).toBeLessThan(20);
    http.socket.removeAllListeners("data").resume();
    await eventually(async () => (await ask("GET", "sent")) === "20");
  });

  test("a subscriber that does not read is disconnected", async () => {
    const stream = open(head("GET /subscribe/slow"));
    await stream.until("subscribe,slow,1");
    stream.socket.pause();
    await eventually(async () => (await ask("PUBLISH", "slow", "x".repeat(4_000_000))) === "0");
    await open(head("GET /ping")).until("PONG");
  });

  test("the process has logged no error, and stops although connections are open", async () => {
    expect((await child.stop("SIGINT")).code).toBe(0);
    expect(child.output).not.toMatch(/error|warning/i);
  });
});
