// Records which tests have a fixture. All fixtures share one clock, so a test may change it only while no other test has one.
import type { TestContext } from "vitest";
import { extend } from "./fixtures.ts";
import type { Handle } from "./pool.ts";

/** One test's use of one fixture. */
export interface Lease {
  readonly task: TestContext["task"];
  /** Undefined while the fixture is starting. */
  fixture: Handle | undefined;
  hasChangedClock: boolean;
}

const leases = new Set<Lease>();
let advancing: Promise<unknown> = Promise.resolve();

/** Resolves when no `advance` is in progress, which would expire the test's first keys. */
export async function startLease(lease: Lease): Promise<void> {
  leases.add(lease);
  await advancing;
}

export const endLease = (lease: Lease): void => void leases.delete(lease);

/** True if a test that has changed the clock is still running. */
export const isClockInUse = (): boolean => [...leases].some(({ hasChangedClock }) => hasChangedClock);

export function withGuardedClock<Fixture extends Handle>(handle: Fixture): Fixture {
  const guard = async (
    method: "advance" | "freeze" | "follow",
    change: () => Promise<void>,
  ): Promise<void> => {
    const lease = [...leases].find((each) => each.fixture === fixture); // undefined in `seed`
    if (lease !== undefined) {
      requireAlone(lease, method);
      lease.hasChangedClock = true;
    } else if (method !== "advance") {
      throw new Error(
        `call clock.${method} in a test or in beforeEach, because the clock is reset after each test`,
      );
    }
    const done = change();
    advancing = Promise.allSettled([advancing, done]).then(() => {});
    await done;
  };
  const clock: Handle["clock"] = {
    ...handle.clock,
    advance: (ms) => guard("advance", () => handle.clock.advance(ms)),
    freeze: () => guard("freeze", () => handle.clock.freeze()),
    follow: (now) => guard("follow", () => handle.clock.follow(now)),
  };
  const fixture: Fixture = extend(handle, { clock });
  return fixture;
}

/** A test that is not concurrent itself can still overlap the tests of another concurrent suite. */
function requireAlone({ task }: Lease, method: string): void {
  const other = [...leases].find((each) => each.task !== task)?.task;
  if (other === undefined && !task.concurrent) return;
  const cause = other === undefined ? "this test is concurrent" : `the test "${other.name}" has a fixture`;
  throw new Error(
    `cannot call clock.${method} while ${cause}, because the keys of other tests would expire at the wrong time: make this test sequential, ` +
      "and move it out of all concurrent suites. With sequence.concurrent, give it the option " +
      "{ concurrent: false }, or { concurrent: false, sequential: true } in Vitest 3",
  );
}
