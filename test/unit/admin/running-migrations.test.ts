import { expect, spyOn, test } from "bun:test";
import type { LiveCluster, LiveNode } from "../../../src/admin/live-cluster.ts";
import { parseView } from "../../../src/admin/node-view.ts";
import { exportSlots } from "../../../src/admin/reshard/transfer/atomic.ts";
import type { Pair } from "../../../src/admin/reshard/transfer/dialect.ts";
import { KeyByKeyMigration } from "../../../src/admin/reshard/transfer/key-by-key.ts";
import { KeySender } from "../../../src/admin/reshard/transfer/key-sender.ts";
import { isOpenBetween, readSlotStates } from "../../../src/admin/reshard/transfer/open-slots.ts";
import { untilNoMigrations } from "../../../src/admin/reshard/transfer/running.ts";
import { NodeReplyError } from "../../../src/client/errors.ts";
import { agreeingUi } from "../../support/clusters/placed-cluster.ts";

const VIEWS = {
  a: "a 10.0.0.1:1@2 myself,master - 0 0 1 connected 0-16383 [7->-b]\nb 10.0.0.1:3@4 master - 0 0 2 connected",
  b: "a 10.0.0.1:1@2 master - 0 0 1 connected 0-16383\nb 10.0.0.1:3@4 myself,master - 0 0 2 connected [7-<-a]",
};

test("an open slot counts as interrupted only after another tool has stopped sending its keys", async () => {
  let migrateCalls = 0;
  const node = (id: "a" | "b") => ({
    id,
    async ask(command: string, subcommand: string) {
      if (command === "CLUSTER") return subcommand === "NODES" ? VIEWS[id] : [];
      if (id === "b") return "";
      migrateCalls = Math.min(migrateCalls + 1, 15);
      return `cmdstat_migrate:calls=${migrateCalls},usec=1\r\n`;
    },
  });
  const entry = { target: { host: "127.0.0.1", port: 1 } };
  const cluster = { entry, node, untilAgreed: async () => parseView(VIEWS.a), pause: Bun.sleep };
  const printed: string[] = [];
  const ui = { ...agreeingUi(), printLine: (line: string) => void printed.push(line) };
  const { unfinished } = await untilNoMigrations(cluster as unknown as LiveCluster, ui);
  expect(printed).toEqual(["waiting for a key-by-key migration"]);
  expect(migrateCalls).toBe(15);
  expect(unfinished).toEqual([{ source: "a", target: "b", slots: [7] }]);
});

test("a slot is no longer open between two nodes once the target is a replica", async () => {
  const statesOf = (view: string) => readSlotStates({ ask: async () => view } as unknown as LiveNode);
  const source = await statesOf(VIEWS.a);
  expect(isOpenBetween(source, await statesOf(VIEWS.b), 7)).toBe(true);
  const demoted = await statesOf(VIEWS.b.replace("myself,master -", "myself,slave c"));
  expect(isOpenBetween(source, demoted, 7)).toBe(false);
});

test("a key-by-key move succeeds if its emptied source is already loading a full sync", async () => {
  let isLoading = false;
  const loading = new NodeReplyError("a", "CLUSTER", "LOADING Redis is loading the dataset in memory");
  const source = {
    id: "a",
    async ask(_command: string, subcommand: string) {
      if (subcommand === "NODES" && !isLoading) return VIEWS.a;
      isLoading = true;
      throw loading;
    },
  };
  const target = { id: "b", ask: async () => VIEWS.b.replace("[7-<-a]", "7") };
  const sender = { send: async () => {}, close() {} };
  using _ = spyOn(KeySender, "open").mockResolvedValue(sender as unknown as KeySender);
  const moved: number[] = [];
  const pair = { source: { node: source }, target: { node: target } } as unknown as Pair;
  await new KeyByKeyMigration(pair, (slots) => moved.push(...slots)).move([7], () => {});
  expect([moved, isLoading]).toEqual([[7], true]);
});

test("an export waits while its source loads a full sync, and fails on any other error reply", async () => {
  const exportDespite = (error: string): Promise<void> => {
    const job = ["name", "job", "operation", "EXPORT", "target_node", "b", "state", "success"];
    const replies = [[], "OK", new NodeReplyError("a", "CLUSTER GETSLOTMIGRATIONS", error), [job]];
    const ask = async () => {
      const reply = replies.shift();
      if (reply instanceof Error) throw reply;
      return reply;
    };
    const pair = { source: { node: { ask } }, target: { node: { id: "b" } } };
    return exportSlots(pair as unknown as Pair, [7], () => {});
  };
  await exportDespite("LOADING Redis is loading the dataset in memory");
  await expect(exportDespite("NOPERM no permissions")).rejects.toThrow("NOPERM");
});
