// Runs a plain JavaScript test script under Deno and Node. The script uses the built package, and passes if
// it exits with code 0 and prints nothing.
import { expect, test } from "bun:test";
import { run } from "../process.ts";
import { variants } from "../repetitions.ts";
import { commandOf } from "../install/runtimes.ts";
import { ROOT } from "../servers.ts";
import { TEST_TIMEOUT_MS } from "../timeouts.ts";

/**
 * Declares a test for Node, and in a soak also for Deno.
 * @param script name of a file in this folder
 */
export function testUnderOtherRuntimes(name: string, script: string): void {
  test.each(variants(["deno", "node"] as const, 1))(
    `under %s: ${name}`,
    async (runtime) => {
      const { code, output } = await run(commandOf(runtime, `${ROOT}test/support/embed/${script}`));
      expect([code, output]).toEqual([0, ""]);
    },
    TEST_TIMEOUT_MS,
  );
}
