// The entry point of `slotmesh/vitest`. api.ts documents it.
//
//   test("a counter starts at one", async ({ server }) => {
//     expect(await server.command("INCR", "visits")).toBe(1);
//   });
import { test as base, type TestAPI, type TestContext, vi } from "vitest";
import { SET_UP_LINE } from "../../io/thread-state.ts";
import { startCluster, startServer } from "../index.ts";
import type { Fixtures, TestOptions } from "./api.ts";
import { clusterFixture, serverFixture } from "./fixtures.ts";
import { endLease, isClockInUse, type Lease, startLease, withGuardedClock } from "./leases.ts";
import { readTestOptions } from "./options.ts";
import { type Handle, Pool } from "./pool.ts";

// `mockObject` came with the same release as worker-scoped fixtures. The peer dependency accepts every version,
// because npm would otherwise refuse to install slotmesh beside an older Vitest.
if (!("mockObject" in vi))
  throw new Error(
    'slotmesh/vitest needs Vitest 3.2 or later: upgrade Vitest, or use startServer from "slotmesh"',
  );

/** Replaces Vitest's `hookTimeout` of 10 seconds. A reset may have to restart all nodes. */
const RELEASE_TIMEOUT_MS = 120_000;

/** The pools of all `createTest` calls. Vitest 3 runs only one of several worker fixtures with the same name. */
const pools: Pick<Pool<Handle>, "stop">[] = [];

export function createTest(options: TestOptions = {}): TestAPI<Fixtures> {
  const { server, cluster } = readTestOptions(options);
  const servers = new Pool(
    async () => withGuardedClock(serverFixture(await startServer(server.startOptions), server.login)),
    server.seed,
  );
  const clusters = new Pool(
    async () => withGuardedClock(clusterFixture(await startCluster(cluster.startOptions), cluster.login)),
    cluster.seed,
  );
  pools.push(servers, clusters);
  // Vitest finds the dependencies of a fixture in the source text of its first parameter.
  return base.extend<Fixtures & { slotmeshWorker: undefined }>({
    slotmeshWorker: [
      // oxlint-disable-next-line no-empty-pattern
      async ({}, use) => {
        await use(undefined);
        await Promise.all(pools.map((pool) => pool.stop()));
      },
      { scope: "worker" },
    ],
    server: async ({ slotmeshWorker: _worker, task, signal, onTestFinished }, use) =>
      use(await borrow(servers, { task, signal, onTestFinished })),
    cluster: async ({ slotmeshWorker: _worker, task, signal, onTestFinished }, use) =>
      use(await borrow(clusters, { task, signal, onTestFinished })),
  }) as TestAPI<Fixtures>;
}

export const test: TestAPI<Fixtures> = createTest();

/** The server of `slotmesh/intercept` shares the clock, and its own `reset` applies its `clock` setting again. */
async function resetClock(fixture: Handle): Promise<void> {
  await fixture.clock.reset();
  const line = Reflect.get(globalThis, SET_UP_LINE) as Pick<Handle, "clock"> | undefined;
  await line?.clock.reset().catch(() => {}); // the line's server may have failed to start, or belong to a parent
}

/**
 * Takes an instance from the pool until the test has finished. The release is an `onTestFinished` hook, not the
 * fixture's teardown: Vitest skips a teardown if an earlier one throws, and runs it before the test's own
 * `onTestFinished` hooks, which close clients.
 */
async function borrow<Fixture extends Handle>(
  pool: Pool<Fixture>,
  { task, signal, onTestFinished }: Pick<TestContext, "task" | "signal" | "onTestFinished">,
): Promise<Fixture> {
  const lease: Lease = { task, fixture: undefined, hasChangedClock: false };
  const acquiring = startLease(lease).then(() => pool.acquire());
  const wasAborted = signal.aborted; // true in a retry after a timeout
  let isFinished = false;
  onTestFinished(async () => {
    isFinished = true;
    endLease(lease);
    const instance = await acquiring.catch(() => undefined); // the error has already failed the test
    if (instance === undefined) return;
    if (!isClockInUse()) await resetClock(instance.fixture);
    await pool.release(instance);
  }, RELEASE_TIMEOUT_MS);
  const { fixture } = await acquiring;
  // Vitest would still run the body of the test, beside the next test.
  if (isFinished || signal.aborted !== wasAborted)
    throw new Error("the test timed out while its fixture was starting");
  lease.fixture = fixture;
  return fixture;
}
