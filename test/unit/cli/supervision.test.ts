// Tests when the supervisor restarts a crashed node. A crashed master is not restarted while
// its replica is expected to take over.
import { expect, test } from "bun:test";
import { parseView } from "../../../src/admin/node-view.ts";
import { awaitsTakeover } from "../../../src/local-cluster/restart-policy.ts";

const line = (id: string, port: number, flags: string, master: string, slots: string): string =>
  `${id} 127.0.0.1:${port}@${port + 10_000} ${flags} ${master} 0 0 1 connected ${slots}`.trim();
const other = line("c", 3, "myself,master", "-", "10-16383");

test.each([
  [true, "its replica is up", line("a", 1, "master", "-", "0-9"), line("b", 2, "slave", "a", "")],
  [
    true,
    "its replica is up and the master is marked FAIL",
    line("a", 1, "master,fail", "-", "0-9"),
    line("b", 2, "slave", "a", ""),
  ],
  [false, "its replica is down", line("a", 1, "master", "-", "0-9"), line("b", 2, "slave,fail", "a", "")],
  [false, "it has no replica", line("a", 1, "master", "-", "0-9"), line("b", 2, "slave", "c", "")],
  [
    false,
    "its replica already owns its slots",
    line("a", 1, "master,fail", "-", ""),
    line("b", 2, "master", "-", "0-9"),
  ],
  [false, "it is a replica", line("a", 1, "slave", "b", ""), line("b", 2, "master", "-", "0-9")],
])("awaitsTakeover is %p for a node if %s", (isAwaited, _, ...lines) => {
  expect(awaitsTakeover(parseView([...lines, other].join("\n")), 1)).toBe(isAwaited);
});
