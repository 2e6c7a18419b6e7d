// Checks that the source code reads every cluster, replication and persistence directive that is marked as
// supported.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { DIRECTIVES } from "../../../src/config/directives.ts";
import { ROOT } from "../../support/servers.ts";

/** Directives that are exempt from the check. */
const EXEMPT = new Set([
  "replica-lazy-flush", // Has no effect: large values are always freed incrementally.
  "repl-diskless-sync-delay",
  "cluster-host-state", // A node only stores it. Hosts read it with CONFIG GET.
]);

const CHECKED_NAMES =
  /^(cluster-|repl-|replica-|min-replicas-|rdb|append|no-append|aof-|auto-aof-|save$|stop-writes-)/;

test("every supported cluster, replication and persistence directive is read by the source code", () => {
  const files = [...new Bun.Glob("src/**/*.ts").scanSync(ROOT)];
  const code = files.map((file) => readFileSync(`${ROOT}${file}`, "utf8")).join("\n");
  const reads = new Set(
    [
      ...code.matchAll(/(?:\.(?:number|flag|text|path|value|watch|onChange)|\bdirective)\(\s*"([a-z\d-]+)"/g),
    ].map(([, name]) => name),
  );
  const unread = Object.entries(DIRECTIVES)
    .filter(([name, { supported }]) => CHECKED_NAMES.test(name) && supported === true && !reads.has(name))
    .map(([name]) => name)
    .filter((name) => !EXEMPT.has(name));
  expect(unread).toEqual([]);
});
