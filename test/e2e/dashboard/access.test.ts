// Tests what the dashboard's server refuses. Each runtime has its own HTTP implementation.
import { beforeAll, describe, expect, test } from "bun:test";
import { connect } from "node:net";
import { MAX_STREAMS } from "../../../src/dashboard/event-streams.ts";
import { MAX_BODY_BYTES } from "../../../src/http/messages.ts";
import { fileScope } from "../../support/cleanup.ts";
import { DashboardClient, spawnDashboard } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { freePort } from "../../support/ports.ts";
import { type Child, run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { RawHttp } from "../../support/rest-client.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const PASSWORD = "cluster-password";
const env = { REDISCLI_AUTH: PASSWORD };
const JSON_TYPE = { "content-type": "application/json" };

let server: Server;
beforeAll(async () => {
  server = await startSlotmesh(scope, { "slowlog-log-slower-than": 0 }, { password: PASSWORD });
  await (await server.connect()).ok("SET", "key", "value");
});

describe.each(variants(["bun", "node", "deno"] as const, 0, 1))("on %s", (runtime) => {
  let url: URL;
  let child: Child;
  let page: DashboardClient;
  beforeAll(async () => {
    const started = await spawnDashboard(scope, ["dashboard", server.address], { env, runtime });
    [url, child] = [new URL(started.url), started.child];
    page = await DashboardClient.open(scope, started.url);
  });

  /** Sends exactly these bytes, which `fetch` would normalize. */
  function statusOf(line: string, headers: object = {}, body = ""): Promise<number> {
    const fields = Object.entries({ host: url.host, ...headers }).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    return new Promise((resolve, reject) => {
      const socket = connect(Number(url.port), url.hostname).on("error", reject);
      socket.write(`${line} HTTP/1.1\r\n${fields.join("")}\r\n${body}`);
      socket.once("data", (data) => {
        socket.destroy();
        resolve(Number(String(data).split(" ")[1]));
      });
    });
  }
  const post = (call: string, body: string, headers = {}) =>
    statusOf(
      `POST ${url.pathname}api/${call}`,
      { ...JSON_TYPE, "content-length": body.length, ...headers },
      body,
    );

  test("the page is served on loopback under a content security policy", async () => {
    expect(url.href).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/[\da-f]{32}\/$/);
    for (const encoding of ["gzip", "identity"]) {
      const response = await fetch(url.href.slice(0, -1), { headers: { "accept-encoding": encoding } });
      expect(await response.text()).toContain("page.js");
      expect(response.headers.get("content-security-policy")).toStartWith(
        "default-src 'none'; script-src 'self';",
      );
    }
  });

  test("a request without the token is refused", async () => {
    for (const prefix of [
      "/",
      `/${"0".repeat(32)}/`,
      `${url.pathname.slice(0, -2)}/`,
      `${url.pathname.slice(0, -1)}x/`,
    ])
      for (const path of ["", "page.js", "events", "api/slowLog"])
        for (const method of ["GET", "POST"]) expect(await statusOf(`${method} ${prefix}${path}`)).toBe(403);
  });

  test("a connection that sends many requests ahead is closed before they all run", async () => {
    const request = `GET ${url.pathname}icon.svg HTTP/1.1\r\nHost: ${url.host}\r\nExpect: x\r\n\r\n`;
    const http = new RawHttp(scope, Number(url.port), request.repeat(100));
    await eventually(() => http.isClosed, "the connection is closed");
    expect(http.text.split("HTTP/1.1").length - 1).toBeLessThan(100);
  });

  test("a foreign Host or Origin is refused", async () => {
    for (const host of ["example.test", `localhost.example.test:${url.port}`])
      expect(await statusOf(`GET ${url.pathname}`, { host })).toBe(403);
    for (const origin of ["http://example.test", "null", "http://127.0.0.1:1"])
      expect(await post("slowLog", "{}", { origin })).toBe(403);
    expect(await post("slowLog", "{}", { host: "localhost:9", origin: "http://localhost:9" })).toBe(200);
  });

  test("without --allow-changes, every change is refused", async () => {
    expect(page.events.permissions).toEqual({ canChange: false, canInjectFaults: false });
    for (const call of ["plan", "answer", "interrupt", "fault", "trackHotKeys"] as const)
      expect(await page.call(call, {} as never).catch(String)).toContain("403 this dashboard is read-only");
  });

  test("invalid and oversized requests are refused", async () => {
    expect(await page.call("key", { key: 1 } as never).catch(String)).toContain("400 key: Invalid type");
    expect(await post("key", "{")).toBe(400);
    expect(await post("scan", '{"pattern":"*","cursor":"x"}')).toBe(400);
    expect(await post("slowLog", "{}", { "content-type": "text/plain" })).toBe(415);
    expect(await statusOf(`GET ${url.pathname}api/slowLog`)).toBe(405);
    expect(await statusOf(`GET ${url.pathname}constructor`)).toBe(404);
    expect(await post("slowLog", "{}".padEnd(MAX_BODY_BYTES))).toBe(200);
    expect(await post("slowLog", "", { "content-length": MAX_BODY_BYTES + 1 })).toBe(413);
    const chunk = `${(MAX_BODY_BYTES + 1).toString(16)}\r\n${" ".repeat(MAX_BODY_BYTES + 1)}`;
    const chunked = { ...JSON_TYPE, "transfer-encoding": "chunked" };
    expect(await statusOf(`POST ${url.pathname}api/slowLog`, chunked, chunk)).toBe(413);
  });

  test("the number of event streams is limited, and a closed stream frees its place", async () => {
    const open = () => DashboardClient.open(scope, url.href);
    const others = await Promise.all(Array.from({ length: MAX_STREAMS - 1 }, open));
    expect(await statusOf(`GET ${url.pathname}events`)).toBe(429);
    others[0]!.close();
    expect((await eventually(open)).snapshot.nodes).toHaveLength(1);
  });

  test("the password never reaches the page", async () => {
    await page.untilOk(1);
    expect((await page.call("key", { key: "key" })).value?.rows).toEqual([["value"]]);
    expect(JSON.stringify(await page.call("slowLog", {}))).toContain("AUTH");
    await Promise.all([
      page.call("scan", { pattern: "*" }),
      page.call("bigKeys", {}),
      page.call("hotKeys", {}),
    ]);
    expect(page.received).not.toMatch(/password/i);
  });

  test("the console only reads, and a caller that disconnects ends its blocked command", async () => {
    expect(await page.call("command", { line: "DEL key" }).catch(String)).toContain("is read-only");
    const untilBlocked = (clients: number): Promise<true> =>
      eventually(async () =>
        JSON.stringify(await page.call("command", { line: "INFO clients" })).includes(
          `blocked_clients:${clients}`,
        ),
      );
    const caller = new AbortController();
    const cancelled = page
      .call("command", { line: "XREAD BLOCK 0 STREAMS s $" }, caller.signal)
      .catch(String);
    await untilBlocked(1);
    caller.abort();
    await Promise.all([cancelled, untilBlocked(0)]);
  });

  test("Ctrl-C stops the dashboard while pages are open", async () => {
    expect((await child.stop("SIGINT")).code).toBe(0);
  });
});

test("a failed start names its cause", async () => {
  const cases = [
    [[server.address], "set the password in REDISCLI_AUTH"],
    [[await freePort()], "refused"],
    [[server.address, "--pass", PASSWORD, "--http-port", server.port], "Address already in use"],
    [["--http-port", "65536"], "--http-port must be a number"],
  ] as const;
  for (const [args, message] of cases) {
    const result = await run([...slotmesh(TESTED_RUNTIME), "dashboard", ...args.map(String)]);
    expect(result).toMatchObject({ code: 1, output: expect.stringContaining(message) });
  }
});
