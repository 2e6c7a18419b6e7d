// Runs a plain JavaScript test script under Deno and Node. The script uses the built package, and passes if
// it exits with code 0 and prints nothing.
import { expect, test } from "bun:test";
import { run } from "./process.ts";
import { commandOf } from "./runtimes.ts";
import { ROOT } from "./servers.ts";

/**
 * Declares one test for Deno and one for Node.
 * @param script name of a file in test/support
 */
export function testUnderOtherRuntimes(name: string, script: string): void {
  test.each(["deno", "node"] as const)(
    `under %s: ${name}`,
    async (runtime) => {
      const { code, output } = await run(commandOf(runtime, `${ROOT}test/support/${script}`), {}, 60_000);
      expect([code, output]).toEqual([0, ""]);
    },
    70_000,
  );
}
