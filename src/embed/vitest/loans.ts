// Records which tests have a fixture. All fixtures share one clock, so a test may advance it only while no other test has one.
import type { TestContext } from "vitest";
import { extend } from "./client-options.ts";
import type { Handle } from "./pool.ts";

/** One test's use of one fixture. */
export interface Loan {
  readonly task: TestContext["task"];
  /** Undefined while the fixture is starting. */
  fixture: Handle | undefined;
  hasAdvanced: boolean;
}

const loans = new Set<Loan>();
let advancing: Promise<unknown> = Promise.resolve();

/** Resolves when no `advance` is in progress, which would expire the test's first keys. */
export async function startLoan(loan: Loan): Promise<void> {
  loans.add(loan);
  await advancing;
}

export const endLoan = (loan: Loan): void => void loans.delete(loan);

/** True if a test that has advanced the clock is still running. */
export const isClockInUse = (): boolean => [...loans].some(({ hasAdvanced }) => hasAdvanced);

export function withGuardedClock<Fixture extends Handle>(handle: Fixture): Fixture {
  const advance = async (ms: number): Promise<void> => {
    const loan = [...loans].find((each) => each.fixture === fixture); // undefined in `seed`
    if (loan !== undefined) {
      requireAlone(loan);
      loan.hasAdvanced = true;
    }
    const done = handle.clock.advance(ms);
    advancing = Promise.allSettled([advancing, done]).then(() => {});
    await done;
  };
  const fixture: Fixture = extend(handle, { clock: { ...handle.clock, advance } });
  return fixture;
}

/** A test that is not concurrent itself can still overlap the tests of another concurrent suite. */
function requireAlone({ task }: Loan): void {
  const other = [...loans].find((each) => each.task !== task)?.task;
  if (other === undefined && !task.concurrent) return;
  const cause = other === undefined ? "this test is concurrent" : `the test "${other.name}" has a fixture`;
  throw new Error(
    `cannot advance the clock while ${cause}, because the keys of other tests would expire: make this test sequential, ` +
      "and move it out of all concurrent suites. With sequence.concurrent, give it the option " +
      "{ concurrent: false }, or { concurrent: false, sequential: true } in Vitest 3",
  );
}
