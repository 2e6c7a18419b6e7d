// Vitest tests of when the fixtures start, reset and stop. The order matters: most tests check what the previous test
// left behind. test/e2e/embed/vitest.test.ts runs this file.
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, vi } from "vitest";
import { startServer } from "../../../../src/embed/index.ts";
import type { Fixtures, ServerFixture } from "../../../../src/embed/vitest/api.ts";
import { createTest, test } from "../../../../src/embed/vitest/index.ts";

const HOUR_MS = 3_600_000;
const never = (): Promise<never> => new Promise(() => {});

function gate(): { readonly opened: Promise<void>; open(): void } {
  let open!: () => void;
  return { opened: new Promise((resolve) => (open = resolve)), open };
}

describe("the next test gets the same server, empty,", () => {
  const ports = new Set<number>();
  async function checkAndWrite(server: ServerFixture): Promise<void> {
    expect(await server.command("INCR", "visits")).toBe(1);
    expect(ports.add(server.port).size).toBe(1);
  }
  const check = (name: string): void => test(name, ({ server }) => checkAndWrite(server));

  check("at first");
  check("after a passed test");

  test.fails("(fails)", async ({ server }) => {
    await server.command("SET", "visits", 7);
    server.failOn({ command: "incr", error: "ERR injected" });
    throw new Error("expected");
  });
  check("after a failed test");

  describe("with a paused server", () => {
    beforeEach<Fixtures>(async ({ server }) => {
      await server.command("SET", "visits", 7);
      server.pause();
    });
    test.fails("(times out)", { timeout: 1 }, never);
  });
  check("after a timeout");

  test("(kills)", ({ server }) => server.kill());
  check("after a kill");

  const withBadTeardown = test.extend<{ visits: unknown }>({
    async visits({ server }, use) {
      await use(await server.command("SET", "visits", 7));
      throw new Error("expected");
    },
  });
  withBadTeardown.fails("(throws in a teardown)", ({ visits }) => void visits);
  check("after a dependent fixture's teardown has thrown");

  test("(writes in its own hook)", ({ server, onTestFinished }) => {
    onTestFinished(async () => void (await server.command("SET", "visits", 7)));
  });
  check("after a write in onTestFinished");

  describe("with fake timers", () => {
    test("(installs them)", async ({ server }) => {
      vi.useFakeTimers();
      await checkAndWrite(server);
    });
    test("still installed", async ({ server, onTestFinished }) => {
      onTestFinished(() => void vi.useRealTimers());
      await checkAndWrite(server);
    });
  });
});

describe("the clock", () => {
  test('is the clock of "slotmesh"', async ({ server }) => {
    const other = await startServer();
    await server.command("SET", "key", "value", "PX", HOUR_MS);
    await other.clock.advance(HOUR_MS + 1);
    await other.stop();
    expect(await server.command("GET", "key")).toBe(null);
  });

  test("follows another time", async ({ server }) => {
    await server.command("SET", "key", "value", "PX", HOUR_MS);
    await server.clock.follow(() => Date.now() + 2 * HOUR_MS);
    expect(await server.command("GET", "key")).toBe(null);
  });

  test("is back at real time in the next test", async ({ server }) => {
    await server.command("SET", "key", "value", "PXAT", Date.now() + HOUR_MS / 2);
    expect(await server.command("GET", "key")).toBe("value");
  });
});

const small = createTest({ cluster: { masters: 1, replicas: 0 } });

describe("a stopped fixture is replaced", () => {
  small.for([1, 2])("round %i", async (_, { server, cluster }) => {
    for (const fixture of [server, cluster]) {
      expect(await fixture.command("INCR", "visits")).toBe(1);
      await fixture.stop();
    }
  });
});

describe.concurrent("concurrent tests", () => {
  const [first, second] = [gate(), gate()];

  test("have separate servers", async ({ server }) => {
    await server.command("SET", "owner", "first");
    first.open();
    await second.opened;
    expect(await server.command("GET", "owner")).toBe("first");
  });

  test("cannot advance the shared clock", async ({ server }) => {
    await first.opened;
    await server.command("SET", "owner", "second");
    second.open();
    await expect(server.clock.advance(1)).rejects.toThrow("{ concurrent: false }");
    await expect(server.clock.freeze()).rejects.toThrow("cannot call clock.freeze");
    await expect(server.clock.follow()).rejects.toThrow("cannot call clock.follow");
  });

  test("can opt out to advance it", { concurrent: false }, ({ server }) => server.clock.advance(1));
});

describe("in two concurrent suites", () => {
  const [written, refused] = [gate(), gate()];

  describe.concurrent("one", () => {
    test("keeps its keys", async ({ server }) => {
      await server.command("SET", "key", "value", "PX", HOUR_MS);
      written.open();
      await refused.opened;
      expect(await server.command("GET", "key")).toBe("value");
    });
  });

  describe.concurrent("the other", () => {
    test("cannot advance the clock although it opts out", { concurrent: false }, async ({ server }) => {
      await written.opened;
      const outcome = await server.clock.advance(2 * HOUR_MS).catch(String);
      refused.open();
      expect(outcome).toMatch(/"keeps its keys" has a fixture.*out of all concurrent suites/);
    });
  });
});

describe("the clock stays advanced when a test of another suite ends", () => {
  const [advanced, ended] = [gate(), gate()];

  describe.concurrent("one", () => {
    test("advances", { concurrent: false }, async ({ server }) => {
      await server.clock.advance(HOUR_MS).finally(advanced.open);
      await ended.opened;
      expect(server.clock.now() - Date.now()).toBeGreaterThan(HOUR_MS / 2);
    });
  });

  describe.concurrent("the other", () => {
    beforeAll(() => advanced.opened);
    afterAll(ended.open);
    test("ends", ({ server }) => expect(server.port).toBeGreaterThan(0));
  });
});

describe("after the concurrent suites", () => {
  test("(skips itself)", ({ server, skip }) => skip(server.port > 0));
  small("a test with two fixtures advances the clock", async ({ server, cluster }) => {
    await cluster.command("SET", "key", "value", "PX", HOUR_MS);
    await server.clock.advance(2 * HOUR_MS);
    expect(await cluster.command("GET", "key")).toBe(null);
  });
});

let seedings = 0;
const seeded = createTest({
  server: {
    async seed(server) {
      seedings++;
      await server.command("SET", "visits", 10, "PX", HOUR_MS);
    },
  },
  cluster: { masters: 0 }, // a start would fail
});

describe("seed", () => {
  test("does not run before a test names the fixture", () => expect(seedings).toBe(0));

  seeded.for([1, 2])("runs once, and is restored in round %i", async (_, { server }) => {
    expect([await server.command("INCR", "visits"), seedings]).toEqual([11, 1]);
  });

  test("(another fixture advances the clock)", ({ server }) => server.clock.advance(2 * HOUR_MS));

  seeded("has its expired keys again", async ({ server }) => {
    expect(await server.command("INCR", "visits")).toBe(11);
    await server.stop();
  });

  seeded("survives a stop", async ({ server }) => {
    expect(await server.command("INCR", "visits")).toBe(11);
  });
});

const frozenBySeed = createTest({
  server: { seed: (server) => expect(server.clock.freeze()).rejects.toThrow("in a test or in beforeEach") },
});
frozenBySeed("a seed cannot freeze the clock", ({ server }) => expect(server.port).toBeGreaterThan(0));

const timedOut = gate();
const slow = createTest({ server: { seed: () => timedOut.opened } });

describe("a test that times out while its fixture starts", () => {
  let hasRun = false;
  afterEach(timedOut.open);
  slow.fails("(times out)", { timeout: 1 }, ({ server }) => void (hasRun = server.port > 0));
  slow("never runs", ({ server }) => expect([hasRun, server.port > 0]).toEqual([false, true]));
});

test("invalid options are refused", () => {
  const refusals: readonly (readonly [unknown, string])[] = [
    ["tls", 'the options of createTest must be an object, not "tls"'],
    [{ server: 1 }, "server must be an object, not 1"],
    [{ server: { dir: "data" } }, "server.dir is not supported"],
    [{ cluster: { seed: [] } }, "cluster.seed must be a function, not an array"],
    [{ server: { login: "app:hidden" } }, 'server.login must be an object such as { username: "app"'],
  ];
  for (const [options, message] of refusals) expect(() => createTest(options as never)).toThrow(message);
});
