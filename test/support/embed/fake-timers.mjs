// Tests the clock of embedded nodes under `bun test`, with and without fake timers.
// test/e2e/embed/virtual-time.test.ts runs this file in its own process, so that no other test's nodes are running.
import { afterEach, expect, jest, setSystemTime, test } from "bun:test";
import { rmSync, symlinkSync } from "node:fs";
import { fileScope } from "../cleanup.ts";
import { ask } from "./first-reply.mjs";
import { freePortRun } from "../ports.ts";
import { tempDir } from "../temp.ts";

const scope = fileScope();
const startedAtSec = Math.floor(Date.now() / 1000);
const FAKE_DATE = new Date("2001-01-01");

// A preload file may install fake timers before the library is loaded.
jest.useFakeTimers({ now: FAKE_DATE });
const { startCluster, startServer } = await import("../../../src/embed/index.ts");
jest.useRealTimers();

afterEach(() => {
  jest.useRealTimers();
  setSystemTime();
});

async function expectRealTime(node) {
  const seconds = Number((await ask(node, "TIME")).split("\r\n")[2]);
  expect(seconds).toBeWithin(startedAtSec, startedAtSec + 600);
}

test("starting a server resets the clock to real time, unless another node is running", async () => {
  const existsAfterSet = async (node) => {
    await ask(node, `SET key value PXAT ${Date.now() + 600_000}`);
    return ask(node, "EXISTS key");
  };
  {
    await using first = await startServer();
    await first.clock.advance(3_600_000);
    await first.restart();
    first.pause();
    await using second = await startServer();
    expect(await existsAfterSet(second)).toBe(":0\r\n");
  }
  await using third = await startServer();
  expect(await existsAfterSet(third)).toBe(":1\r\n");
  expect(await ask(third, "BLPOP list 0.01")).toBe("*-1\r\n");
});

/** Stores a key, stops the handle, and advances the clock until the key has expired. */
async function expireWhileStopped(handle) {
  expect(await ask({ port: handle.ports[0] }, "SET key value EX 3600")).toBe("+OK\r\n");
  await handle.stop();
  await handle.clock.advance(7_200_000);
}

const expectExpired = async ({ ports }) => expect(await ask({ port: ports[0] }, "GET key")).toBe("$-1\r\n");

test.each([
  ["server", (dir) => startServer({ dir })],
  ["cluster", (dir) => startCluster({ dir, masters: 1, replicas: 0 })],
])("time does not go back for the directory of a %s, until it is deleted", async (_, start) => {
  const parent = tempDir(scope);
  await expireWhileStopped(await start(`${parent}/data`));
  symlinkSync(`${parent}/data`, `${parent}/link`);
  const handles = await Promise.all([start(`${parent}/link`), startServer()]);
  try {
    await expectExpired(handles[0]);
  } finally {
    for (const handle of handles) await handle.stop();
  }
  rmSync(`${parent}/data`, { recursive: true });
  await using fresh = await start(`${parent}/data`);
  await expectRealTime({ port: fresh.ports[0] });
});

test("time does not go back for a restarted server after another server has run at real time", async () => {
  await using server = await startServer({ dir: tempDir(scope), port: await freePortRun(1) });
  await expireWhileStopped(server);
  await using other = await startServer({ dir: tempDir(scope) });
  await expectRealTime(other);
  await server.restart();
  await expectExpired(server);
});

test("a fake date does not expire keys", async () => {
  await using server = await startServer();
  await ask(server, "SET key value EX 3600");
  setSystemTime(new Date("2100-01-01"));
  expect(await ask(server, "EXISTS key")).toBe(":1\r\n");
  await expectRealTime(server);
  jest.useFakeTimers();
  jest.advanceTimersByTime(86_400_000);
  expect(await ask(server, "EXISTS key")).toBe(":1\r\n");
});

test("the timers of running nodes keep working under fake timers and are not faked", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 0 });
  const node = cluster.ownerOf("key");
  for (const switchTimers of [() => jest.useFakeTimers(), () => jest.useRealTimers()]) {
    switchTimers();
    await ask(node, "SET key value PX 150");
    await cluster.until(async () => (await ask(node, "DBSIZE")) === ":0\r\n");
    expect(await ask(node, "BLPOP list 0.01")).toBe("*-1\r\n");
    if (jest.isFakeTimers()) expect(jest.getTimerCount()).toBe(0);
  }
});

test("a cluster starts, fails over and stops under fake timers", async () => {
  jest.useFakeTimers({ now: FAKE_DATE });
  await using cluster = await startCluster({ config: { "cluster-fast-fail": true } });
  const master = cluster.ownerOf("key");
  await expectRealTime(master);
  await master.stop();
  await cluster.until("failed over");
  await ask(cluster.ownerOf("key"), "SET key value EX 1");
  await cluster.clock.advance(1000);
  expect(await ask(cluster.ownerOf("key"), "EXISTS key")).toBe(":0\r\n");
  await expect(cluster.until(() => false, 20)).rejects.toThrow("timed out after 20 ms");
});

test("the HTTP API starts, serves and stops under fake timers, and adds none", async () => {
  jest.useFakeTimers({ now: FAKE_DATE });
  await using server = await startServer();
  const { url, token } = await server.rest();
  const get = async (path) => (await fetch(`${url}/${path}?_token=${token}`)).text();
  expect(await get("blpop/list/0.01")).toBe('{"result":null}');
  const blocked = get("blpop/list/0");
  await get("ping");
  expect(jest.getTimerCount()).toBe(0);
  jest.advanceTimersByTime(3_600_000);
  await get("rpush/list/a");
  expect(await blocked).toBe('{"result":["list","a"]}');
});
