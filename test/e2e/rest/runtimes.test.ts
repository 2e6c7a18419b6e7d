// Tests the parts of the HTTP API that depend on the runtime's sockets and Buffer.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { RawHttp } from "../../support/rest-client.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();

test.each(variants(RUNTIMES, 2))("on %s", async (runtime) => {
  const server = await startRedis(scope);
  const client = await server.connect();
  const child = spawn(scope, [...slotmesh(runtime), "rest", server.address, "--max-body", "1mb", "--json"]);
  await child.waitForOutput("}");
  const { url, token } = JSON.parse(/\{.*\}/.exec(child.output)![0]) as { url: string; token: string };
  const headers = { authorization: `Bearer ${token}`, "upstash-encoding": "base64" };
  const post = (path: string, body: string | Uint8Array): Promise<Response> =>
    fetch(url + path, { method: "POST", headers, body });
  const open = (path: string): RawHttp =>
    new RawHttp(scope, Number(new URL(url).port), `GET ${path}?_token=${token} HTTP/1.1\r\n\r\n`);

  for (const value of ["é", "é".repeat(400_000)])
    expect(await (await post("/", JSON.stringify(["ECHO", value]))).json()).toEqual({
      result: Buffer.from(value).toString("base64"),
    });
  expect((await post("/", Buffer.from('["ECHO","\xff"]', "latin1"))).status).toBe(400);
  expect((await post("/echo", "x".repeat(3_000_000))).status).toBe(413);

  const [stream, blocked] = [open("/subscribe/c"), open("/blpop/l/0")];
  const untilBlocked = (count: number): Promise<unknown> =>
    eventually(async () => (await client.text("INFO", "clients")).includes(`blocked_clients:${count}`));
  await Promise.all([stream.until("subscribe,c,1"), untilBlocked(1)]);
  await client.must("PUBLISH", "c", "m");
  await stream.until("message,c,m");
  blocked.socket.destroy();
  await untilBlocked(0);
  expect((await child.stop()).code).toBe(0);
});
