// Stations 5 to 7 with the commands that an operator types for Redis. The daemons run the standalone executable. The
// tests run in order.
import { beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { NodeLine } from "../../support/cluster.ts";
import { type Answer, managed } from "../../support/clusters/cluster-cli.ts";
import { run } from "../../support/process.ts";
import { repetitions } from "../../support/repetitions.ts";
import { redisCli, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { hasRedisCli } from "../../support/tools.ts";
import { canListDaemons, expectDaemons, NodeDirectories, SIX, START_TIMEOUT_MS } from "./directories.ts";
import { expectKeys, expectSixNodes, KEY_SLOT, untilHealthy, writeKeys } from "./steps.ts";

const SEVEN = [...SIX, 8007];
/** The slots that move, those that stay on 8001 to 8003, and those of 8003 at the end. */
const SLOTS = repetitions(
  {
    count: 100,
    moved: "0-32 5461-5494 10923-10955",
    kept: ["33-5460", "5495-10922", "10956-16383"],
    merged: "0-32 5461-5494 10923-16383",
  },
  {
    count: 4000,
    moved: "0-1332 5461-6794 10923-12255",
    kept: ["1333-5460", "6795-10922", "12256-16383"],
    merged: "0-1332 5461-6794 10923-16383",
  },
);
const MOVE_SLOTS: readonly Answer[] = [
  ["How many slots do you want to move (from 1 to 16384)? ", String(SLOTS.count)],
  ["Do you want to proceed with the proposed reshard plan (yes/no)? ", "yes"],
];
/** redis-cli moves one slot at a time, and the nodes write each step to disk. */
const RESHARD_TIMEOUT_MS = 900_000;

describe.skipIf(!hasRedisCli)("redis-cli", () => {
  const scope = fileScope();
  let nodes: NodeDirectories;
  let lines: NodeLine[];

  const at = (name: number): string => nodes.address(name);
  const lineOf = (name: number): NodeLine => lines.find(({ port }) => port === nodes.port(name))!;
  const id = (name: number): string => lineOf(name).id;
  const slotsOf = (name: number): string => lineOf(name).slots.join(" ");

  /** Runs `redis-cli --cluster`, and waits until `members` are the cluster. */
  async function cluster(
    line: string,
    members: readonly number[],
    answers: readonly Answer[] = [],
  ): Promise<string> {
    const output = await managed(scope, line.split(" "), { answers });
    lines = await untilHealthy(nodes.ports(members));
    return output;
  }

  beforeAll(async () => {
    const program = join(tempDir(scope), "slotmesh");
    const built = await run([process.execPath, `${ROOT}src/tooling/executable.ts`, program]);
    if (built.code !== 0) throw new Error(built.output);
    nodes = await NodeDirectories.start(scope, program);
  }, START_TIMEOUT_MS);

  test.skipIf(!canListDaemons)("5. ps shows six daemons", () => expectDaemons(nodes.ports(SIX)));

  test("5. create forms three shards, and redis-cli -c follows a redirection", async () => {
    const confirm: Answer = ["Can I set the above configuration? (type 'yes' to accept): ", "yes"];
    const output = await cluster(`create ${SIX.map(at).join(" ")} --cluster-replicas 1`, SIX, [confirm]);
    expect(output).toContain("Master[0] -> Slots 0 - 5460");
    expect(output).toContain("Master[1] -> Slots 5461 - 10922");
    expect(output).toContain("Master[2] -> Slots 10923 - 16383");
    expect(output).toContain("[OK] All nodes agree about slots configuration.");
    expect(output).toContain("[OK] All 16384 slots covered.");
    await expectSixNodes(nodes.port(8001));
    expect(await redisCli(["-p", nodes.port(8001), "-c"], { stdin: "set key value\n" })).toBe(
      `-> Redirected to slot [${KEY_SLOT}] located at ${at(8003)}\nOK\n`,
    );
    await writeKeys(nodes.port(8001));
  });

  test("6. 8007 joins through a replica, as a master without slots", async () => {
    await nodes.startCopy(8007);
    await cluster(`add-node ${at(8007)} ${at(8006)}`, SEVEN);
    expect(lineOf(8007)).toMatchObject({ flags: ["master"], configEpoch: 0, slots: [] });
  });

  test(
    `6. reshard moves ${SLOTS.count} slots to 8007`,
    async () => {
      const sources = [8001, 8002, 8003].map(id).join();
      await cluster(
        `reshard ${at(8003)} --cluster-from ${sources} --cluster-to ${id(8007)}`,
        SEVEN,
        MOVE_SLOTS,
      );
      expect(slotsOf(8007)).toBe(SLOTS.moved);
      expect([8001, 8002, 8003].map(slotsOf)).toEqual(SLOTS.kept);
      expect(lineOf(8007).configEpoch).toBe(7);
      await expectKeys(nodes.port(8007));
    },
    RESHARD_TIMEOUT_MS,
  );

  test("6. 8008 joins as the replica of 8007", async () => {
    await nodes.startCopy(8008);
    await cluster(`add-node ${at(8008)} ${at(8001)} --cluster-slave --cluster-master-id ${id(8007)}`, [
      ...SEVEN,
      8008,
    ]);
    expect(lineOf(8008)).toMatchObject({ flags: ["slave"], master: id(8007), configEpoch: 7 });
  });

  test(
    `7. 8008 leaves, 8003 takes the ${SLOTS.count} slots, and 8007 leaves`,
    async () => {
      expect(await cluster(`del-node ${at(8001)} ${id(8008)}`, SEVEN)).toContain("Sending CLUSTER FORGET");
      await cluster(
        `reshard ${at(8003)} --cluster-from ${id(8007)} --cluster-to ${id(8003)}`,
        SEVEN,
        MOVE_SLOTS,
      );
      expect(slotsOf(8003)).toBe(SLOTS.merged);
      expect(lineOf(8003).configEpoch).toBe(8);
      await cluster(`del-node ${at(8001)} ${id(8007)}`, SIX);
      await expectSixNodes(nodes.port(8001));
      await expectKeys(nodes.port(8001));
    },
    RESHARD_TIMEOUT_MS,
  );
});
