// Tests the output and exit codes of `slotmesh rebalance`, `add-node` and `drain`: on success, when a slot
// migration fails, and when the command is interrupted. These tests use a fake cluster. reshaping.test.ts
// uses a real cluster.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { FakeCluster } from "../../support/clusters/fake-cluster.ts";
import { operate, refusalOf } from "../../support/clusters/operations.ts";
import { type Child, type ExitResult, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { MAIN } from "../../support/servers.ts";

const scope = fileScope();

const begin = (cluster: FakeCluster, ...words: (string | number)[]): Child => {
  const command = [process.execPath, MAIN, ...words.map(String), "--port", String(cluster.ports[0])];
  return spawn(scope, command, { stdin: "open" });
};
const run = (cluster: FakeCluster, ...words: (string | number)[]): Promise<ExitResult> =>
  begin(cluster, ...words).exited;

test("a command that cannot ask for confirmation exits with 1 and suggests --yes", async () => {
  const cluster = await FakeCluster.start(scope, 3);
  const [first, , last, added] = cluster.ports.map(String) as [string, string, string, string];
  const before = cluster.slotCounts;
  for (const words of variants(
    [
      ["drain", last],
      ["rebalance", "--weight", `${first}=2`],
      ["add-node", added],
      ["add-node", added, "--replica-of", first],
    ],
    0,
    3,
  )) {
    const child = spawn(scope, [process.execPath, MAIN, ...words, "--port", first], { stdin: "" });
    expect(await child.exited).toMatchObject({ code: 1, output: expect.stringContaining("--yes") });
  }
  expect([cluster.slotCounts, cluster.requestsOf("MEET"), cluster.requestsOf("FORGET")]).toEqual([
    before,
    [],
    [],
  ]);
});

describe("add-node", () => {
  test("prints its plan, asks for confirmation and moves a share of the slots to the new node", async () => {
    const cluster = await FakeCluster.start(scope, 3);
    const child = begin(cluster, "add-node", cluster.ports[3]!);
    await child.waitForOutput("(yes/no) ");
    expect(cluster.requestsOf("MEET")).toEqual([]);
    child.writeInput("yes\n");
    const { code, output } = await child.exited;
    expect(code, output).toBe(0);
    expect(cluster.slotCounts).toEqual([4096, 4096, 4096, 4096]);
    expect(output).toContain("1,365 slots with 13,650 keys");
    expect(output).toContain("Moved 4,096 slots with 40,960 keys in");
  });

  test("changes nothing after the answer no or with --dry-run", async () => {
    const cluster = await FakeCluster.start(scope, 3);
    const child = begin(cluster, "add-node", cluster.ports[3]!);
    await child.waitForOutput("(yes/no) ");
    child.writeInput("no\n");
    expect(await child.exited).toMatchObject({
      code: 1,
      output: expect.stringContaining("Nothing was changed."),
    });
    expect(await run(cluster, "cluster", "add-node", cluster.ports[3]!, "--dry-run")).toMatchObject({
      code: 0,
      output: expect.stringContaining("4,096"),
    });
    expect(cluster.requestsOf("MEET")).toEqual([]);
    expect(cluster.jobs).toEqual([]);
  });

  test("only adds slots to an existing member, and does not turn a slot owner into a replica", async () => {
    const cluster = await FakeCluster.start(scope, 2);
    const [first, second] = cluster.ports as [number, number];
    await operate(first, `rebalance --weight ${first}=3`);
    expect(cluster.slotCounts).toEqual([12_288, 4096, 0]);
    expect(await operate(first, `add-node ${first}`)).toContain(
      `${first} already has its share of the slots.`,
    );
    expect(await operate(first, `add-node ${second}`)).toContain("Moved 4,096 slots");
    expect(cluster.slotCounts).toEqual([8192, 8192, 0]);
    cluster.keysOfSlot = (slot) => (slot === 0 ? 30 : 10);
    expect(await operate(first, `add-node ${second} --by keys`)).toContain(
      "already has its share of the slots.",
    );
    expect(await refusalOf(first, `add-node ${second} --replica-of ${first}`)).toContain(
      `--weight ${second}=0`,
    );
    expect(cluster.requestsOf("REPLICATE")).toEqual([]);
  });
});

test("drain divides a master's slots evenly among the other masters and removes the node", async () => {
  const cluster = await FakeCluster.start(scope, 4);
  await operate(cluster.ports[0]!, `drain ${cluster.ports[1]}`);
  expect(cluster.slotCounts.toSorted()).toEqual([0, 0, 5461, 5461, 5462]);
  expect(cluster.requestsOf("FORGET").filter(([, , id]) => id !== "none").length).toBe(3);
});

describe("rebalance", () => {
  test("balances by weight or by keys, and a second run does nothing", async () => {
    const cluster = await FakeCluster.start(scope, 2);
    const first = cluster.ports[0]!;
    await operate(first, `rebalance --weight ${first}=3`);
    expect(cluster.slotCounts).toEqual([12_288, 4096, 0]);
    cluster.keysOfSlot = (slot) => (slot < 4096 ? 30 : 10);
    await operate(first, "rebalance --by=keys");
    expect(cluster.slotCounts).toEqual([4096, 12_288, 0]);
    expect(await operate(first, "rebalance --by keys")).toContain("The cluster is already balanced.");
  });

  test("reports a failed migration and the progress so far, and a second run continues from there", async () => {
    const cluster = await FakeCluster.start(scope, 2);
    cluster.keysOfSlot = () => 40;
    const weighted = ["rebalance", "--weight", `${cluster.ports[1]}=3`, "--yes"];
    cluster.onPoll = (job) => {
      job.state = cluster.jobs.length === 1 ? "success" : "failed";
      job.message = cluster.jobs.length === 1 ? "" : "the target is full";
    };
    const { code, output } = await run(cluster, ...weighted);
    expect(code).toBe(1);
    expect(output).toContain("failed: the target is full");
    expect(output).toContain("Moved so far: 2,500 of 4,096 slots, with 100,000 keys.");
    cluster.onPoll = (job) => {
      job.state = "success";
    };
    expect(await operate(cluster.ports[0]!, weighted.join(" "))).toContain("Moved 1,596 slots");
    expect(cluster.slotCounts).toEqual([4096, 12_288, 0]);
  });

  test("Ctrl-C leaves the current migration running, and a second run waits for it", async () => {
    const cluster = await FakeCluster.start(scope, 2);
    let polls = 0;
    cluster.onPoll = (job) => {
      job.keysSent = Math.min(5000, ++polls * 1000);
    };
    const weighted = ["rebalance", "--weight", `${cluster.ports[1]}=3`];
    const child = begin(cluster, ...weighted, "--yes");
    await cluster.untilBegun(1);
    child.kill("SIGINT");
    const { code, output } = await child.exited;
    expect(code).toBe(130);
    expect(output).toContain("Still migrating in the background: 4,096 slots with 40,960 keys");
    expect(output).toContain("Moved so far: 0 of 4,096 slots");

    const next = begin(cluster, ...weighted);
    await next.waitForOutput("waiting for the migration of slots");
    cluster.onPoll = (job) => {
      job.state = "success";
    };
    expect((await next.exited).output).toContain("The cluster is already balanced.");
    expect(cluster.jobs.length).toBe(1);
  });
});
