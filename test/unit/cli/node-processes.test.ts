// Tests when `slotmesh cluster` gives up on a node that crashes.
import { expect, spyOn, test } from "bun:test";
import type { Member } from "../../../src/cli/cluster/formation.ts";
import { NodeProcesses } from "../../../src/cli/cluster/node-processes.ts";
import * as children from "../../../src/io/children.ts";
import * as output from "../../../src/io/process.ts";
import { CRASH_EXIT_CODE } from "../../../src/server/introspection/crash-report.ts";

test("a node that crashes at every start is restarted three times", async () => {
  using starts = spyOn(children, "startChild").mockImplementation(() => ({
    pid: 1,
    ended: Promise.resolve({ code: CRASH_EXIT_CODE }),
    signal() {},
    send() {},
  }));
  using errors = spyOn(output, "printError").mockImplementation(() => {});
  const allExited = Promise.withResolvers<void>();
  const processes = new NodeProcesses({
    phase: () => "running",
    faultMessages: () => [],
    untilReplaced: async () => undefined,
    untilAnswering: () => Promise.reject(new Error("refused")),
    onAllExited: allExited.resolve,
  });
  await processes.add({ port: 7000, dir: "7000", args: () => [] } as unknown as Member);
  await allExited.promise;
  expect(starts).toHaveBeenCalledTimes(4);
  expect(errors.mock.calls.join()).toContain("(exit code 70). All nodes have exited.");
});
