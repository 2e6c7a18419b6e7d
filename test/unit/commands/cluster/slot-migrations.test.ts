// Tests the CLUSTER subcommands for atomic slot migration against a mock that records the calls. Replies and
// error texts follow Valkey 9 and Redis 8.4.
import { describe, expect, test } from "bun:test";
import type { SlotMigrationJob, SlotMigrations } from "../../../../src/commands/migration.ts";
import type { Context, Handler } from "../../../../src/commands/context.ts";
import { commandTable } from "../../../../src/commands/families.ts";
import { wrongArity } from "../../../../src/commands/refusal.ts";
import type { Args } from "../../../../src/engine/args.ts";
import { ReplyError } from "../../../../src/resp/errors.ts";
import { Reply } from "../../../../src/resp/reply.ts";
import { TextArena, TextArgs } from "../../../support/engine/text-args.ts";
import { A, AS_REPLICA, B, C, OneNode, THREE_MASTERS } from "../../cluster/one-node.ts";

const JOB = "5371b28997de6fd0bbe813ad8ebdfdf2faadb308";
const X = "0".repeat(40);

/** A completed migration of slots 0 to 10 from A to B. */
const exported: SlotMigrationJob = {
  id: JOB,
  operation: "export",
  ranges: [{ start: 0, end: 10 }],
  source: A,
  target: B,
  createdAtMs: 1_754_870_400_123,
  startedAtMs: 1_754_870_400_124,
  updatedAtMs: 1_754_870_401_999,
  ackedAtMs: 1_754_870_402_000,
  endedAtMs: 1_754_870_402_001,
  phase: "done",
  message: "",
  keysSent: 5,
  backlogBytes: 0,
  retries: 0,
  pauseMs: 3,
};

const imported: SlotMigrationJob = { ...exported, operation: "import", source: B, target: A, pauseMs: 0 };

/** Field overrides for a job that is in progress. */
const active = { phase: "snapshot", endedAtMs: undefined } as const;

class MockMigrations implements SlotMigrations {
  readonly calls: unknown[] = [];

  constructor(readonly jobs: readonly SlotMigrationJob[] = []) {}

  migrate(...[, moves]: Parameters<SlotMigrations["migrate"]>): void {
    this.calls.push(moves);
  }

  import(...[, ranges]: Parameters<SlotMigrations["import"]>): void {
    this.calls.push(ranges);
  }

  isExporting = () => false;

  cancelExports(): number {
    return this.#active.filter(({ operation }) => operation === "export").length;
  }

  cancel(id: string | undefined): number {
    return this.#active.filter((job) => id === undefined || job.id === id).length;
  }

  sync(...[, words]: Parameters<SlotMigrations["sync"]>): void {
    this.calls.push(words);
  }

  get #active(): readonly SlotMigrationJob[] {
    return this.jobs.filter(({ endedAtMs }) => endedAtMs === undefined);
  }
}

interface Setup {
  readonly node?: OneNode;
  readonly migrations?: SlotMigrations;
  readonly protocol?: 2 | 3;
  readonly cannotBlock?: boolean;
}

/** Runs `CLUSTER <line>` and returns the immediate reply as raw RESP. Returns "" if the reply is deferred. */
function ask(line: string, setup: Setup = {}): string {
  const { node = new OneNode(THREE_MASTERS), migrations = new MockMigrations(), cannotBlock = false } = setup;
  const args = new TextArgs(["CLUSTER", ...line.split(" ")]);
  const arena = new TextArena();
  const reply = new Reply(arena);
  reply.protocol = setup.protocol ?? 2;
  const server = { cluster: { state: node.state }, slotMigrations: migrations };
  const row = commandTable.named(`cluster|${args.text(1).toLowerCase()}`)!;
  try {
    if (!commandTable.acceptsCount(row.id, args.count)) throw wrongArity(commandTable, row.id);
    const run = row.command.run as Handler;
    run({ server, client: { cannotBlock } } as Context, args as unknown as Args, reply);
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    reply.error(error);
  }
  return Buffer.from(arena.bytes.subarray(0, arena.end)).toString();
}

/** Encodes fields as a RESP3 map or a flat RESP2 array. */
function wireMap(protocol: 2 | 3, fields: Readonly<Record<string, string | number>>): string {
  const parts = Object.entries(fields).flat();
  const head = protocol === 3 ? `%${parts.length / 2}` : `*${parts.length}`;
  const written = parts.map((part) => (typeof part === "number" ? `:${part}` : `$${part.length}\r\n${part}`));
  return [head, ...written, ""].join("\r\n");
}

describe("Valkey's commands", () => {
  test("MIGRATESLOTS requests one migration per SLOTSRANGE group, and defers its reply", () => {
    const migrations = new MockMigrations();
    const line = `migrateslots slotsrange 0 9 20 29 node ${B} SLOTSRANGE 10 19 NODE ${C}`;
    expect(ask(line, { migrations })).toBe("");
    const first = [
      { start: 0, end: 9 },
      { start: 20, end: 29 },
    ];
    expect(migrations.calls).toEqual([
      [
        { ranges: first, node: B },
        { ranges: [{ start: 10, end: 19 }], node: C },
      ],
    ]);
  });

  test.each([
    ["migrateslots", "wrong number of arguments for 'cluster|migrateslots' command"],
    ["migrateslots slotsrange", "wrong number of arguments for 'cluster|migrateslots' command"],
    ["migrateslots invalid 0 1", "syntax error"],
    ["migrateslots slotsrange 0", "No end slot for final slot range"],
    ["migrateslots slotsrange 0 1 2", "No end slot for final slot range"],
    ["migrateslots slotsrange 16384 16385", "Invalid or out of range slot"],
    ["migrateslots slotsrange 5 16384", "Invalid or out of range slot"],
    ["migrateslots slotsrange -1 5", "Invalid or out of range slot"],
    ["migrateslots slotsrange 0 a", "Invalid or out of range slot"],
    ["migrateslots slotsrange a 0", "Invalid or out of range slot"],
    [`migrateslots slotsrange a 2 node ${B}`, "Invalid or out of range slot"],
    [`migrateslots slotsrange 0.5 2 node ${B}`, "Invalid or out of range slot"],
    [`migrateslots slotsrange 0 0 node ${B} slotsrange a 2 node ${C}`, "Invalid or out of range slot"],
    [`migrateslots slotsrange node ${B}`, "No slot ranges specified"],
    [`migrateslots slotsrange 0 0 node ${B} slotsrange`, "No slot ranges specified"],
    ["migrateslots slotsrange 1 0", "Start slot number 1 is greater than end slot number 0."],
    ["migrateslots slotsrange 0 16383", "Requested slots span multiple shards"],
    ["migrateslots slotsrange 0 5 3 6", "Slot range 3-6 overlaps with previous range 0-5."],
    ["migrateslots slotsrange 8 9 3 6 0 5", "Slot range 0-5 overlaps with previous range 3-6."],
    [`migrateslots slotsrange 6000 6000 node ${B}`, "Slots are not served by this node."],
    ["migrateslots slotsrange 0 0", "syntax error"],
    ["migrateslots slotsrange 0 0 node", "syntax error"],
    [`migrateslots slotsrange 0 0 to ${B}`, "syntax error"],
    ["migrateslots slotsrange 0 0 node blah", "Invalid node name: blah"],
    [`migrateslots slotsrange 0 0 node ${X}`, `Unknown node name: ${X}`],
    [`migrateslots slotsrange 0 0 node ${A}`, "Target node can not be this node."],
    [`migrateslots slotsrange 0 0 node ${B} 5`, "syntax error"],
    [`migrateslots slotsrange 1 1 node ${B} slotsrange 0 2 node ${C}`, "Slot ranges in migrations overlap"],
  ])("%s is rejected and starts no migration", (line, text) => {
    const migrations = new MockMigrations();
    expect(ask(line, { migrations })).toBe(`-ERR ${text}\r\n`);
    expect(migrations.calls).toEqual([]);
  });

  test("MIGRATESLOTS checks the cluster state before it parses its arguments", () => {
    const errorReply = (node: OneNode): string => ask("migrateslots x x", { node });
    expect(errorReply(new OneNode(AS_REPLICA))).toBe(
      "-ERR Slot migration can only be used on primary nodes.\r\n",
    );
    const node = new OneNode(THREE_MASTERS);
    node.mustCluster(`setslot 100 migrating ${B}`);
    expect(errorReply(node)).toBe("-ERR Slots are being manually migrated\r\n");
    node.mustCluster(`setslot 6000 importing ${B}`);
    expect(errorReply(node)).toBe("-ERR Slots are being manually imported\r\n");
  });

  test("MIGRATESLOTS rejects unassigned slots and slots that are already being migrated", () => {
    const node = new OneNode(THREE_MASTERS);
    node.mustCluster("delslots 3");
    expect(ask("migrateslots slotsrange 0 5", { node })).toBe("-ERR Slot 3 has no node served.\r\n");
    const line = `migrateslots slotsrange 9 12 node ${B}`;
    const busy = (job: SlotMigrationJob): string => ask(line, { migrations: new MockMigrations([job]) });
    expect(busy({ ...exported, ...active })).toBe("-ERR I am already migrating slot 9.\r\n");
    expect(busy(exported)).toBe("");
  });

  test.each([2, 3] as const)(
    "GETSLOTMIGRATIONS returns all fields of each job, newest first, in RESP%d",
    (protocol) => {
      const failed = { ...imported, id: X, phase: "failed", message: "Data was flushed" } as const;
      const migrations = new MockMigrations([failed, exported]);
      const times = { create_time: 1754870400, last_update_time: 1754870401, last_ack_time: 1754870402 };
      const newer = {
        name: JOB,
        operation: "EXPORT",
        slot_ranges: "0-10",
        target_node: B,
        source_node: A,
        ...times,
        state: "success",
        message: "",
        cow_size: 0,
        remaining_repl_size: 0,
        keys_sent: exported.keysSent,
      };
      const ends = { operation: "IMPORT", target_node: A, source_node: B };
      const older = { ...newer, ...ends, name: X, state: "failed", message: "Data was flushed" };
      expect(ask("getslotmigrations", { migrations, protocol })).toBe(
        `*2\r\n${wireMap(protocol, newer)}${wireMap(protocol, older)}`,
      );
    },
  );

  test("GETSLOTMIGRATIONS separates ranges with spaces, prints a single slot as a range, and reports the remaining bytes", () => {
    const ranges = [
      { start: 5, end: 5 },
      { start: 7, end: 9 },
    ];
    const job = { ...exported, ...active, ranges, backlogBytes: 1234 };
    const reply = ask("getslotmigrations", { migrations: new MockMigrations([job]) });
    expect(reply).toContain("$7\r\n5-5 7-9\r\n");
    expect(reply).toContain("remaining_repl_size\r\n:1234\r\n");
    expect(reply).toContain("snapshotting");
  });

  test("GETSLOTMIGRATIONS returns an empty array if there are no jobs", () => {
    expect(ask("getslotmigrations")).toBe("*0\r\n");
  });

  test("CANCELSLOTMIGRATIONS cancels active exports, and returns an error if there are none", () => {
    const answer = (...jobs: SlotMigrationJob[]): string =>
      ask("cancelslotmigrations", { migrations: new MockMigrations(jobs) });
    expect(answer({ ...exported, ...active })).toBe("+OK\r\n");
    expect(answer(exported, { ...imported, ...active })).toBe("-ERR No migrations ongoing\r\n");
    expect(ask("cancelslotmigrations x")).toStartWith("-ERR wrong number of arguments");
  });
});

describe("Redis's commands", () => {
  test("MIGRATION IMPORT sorts the ranges and merges adjacent ones", () => {
    const migrations = new MockMigrations();
    expect(ask("migration import 7050 7051 7010 7049 7000 7005", { migrations })).toBe("");
    expect(migrations.calls).toEqual([
      [
        { start: 7000, end: 7005 },
        { start: 7010, end: 7051 },
      ],
    ]);
  });

  const WRONG_COUNT = "wrong number of arguments for 'cluster|migration' command";
  test.each([
    ["migration", WRONG_COUNT],
    ["migration import", WRONG_COUNT],
    ["migration import 100", WRONG_COUNT],
    ["migration import 100 200 300", WRONG_COUNT],
    ["migration unknown 1 2", "unknown argument"],
    ["migration import 200 100", "start slot number 200 is greater than end slot number 100"],
    ["migration import 7000 17000", "Invalid or out of range slot"],
    ["migration import 0 -1", "Invalid or out of range slot"],
    ["migration import 10 a", "Invalid or out of range slot"],
    ["migration import 7000 8000 7900 9000", "Slot 7900 specified multiple times"],
    ["migration import 100 200", "this node is already the owner of the slot range"],
    ["migration import 7000 15000", "slots belong to different source nodes"],
    ["migration import 5000 7000", "slots belong to different source nodes"],
    ["migration status id", WRONG_COUNT],
    ["migration status id 1 2", WRONG_COUNT],
    ["migration status all 1", WRONG_COUNT],
    ["migration status unknown", "unknown argument"],
    ["migration cancel id", WRONG_COUNT],
    ["migration cancel all 1", WRONG_COUNT],
    ["migration cancel abc def", "unknown argument"],
  ])("%s is rejected and starts no migration", (line, text) => {
    const migrations = new MockMigrations();
    expect(ask(line, { migrations })).toBe(`-ERR ${text}\r\n`);
    expect(migrations.calls).toEqual([]);
  });

  test("MIGRATION IMPORT checks the cluster state after it parses its slots", () => {
    const errorReply = (node: OneNode): string => ask("migration import 7000 7001", { node });
    expect(errorReply(new OneNode(AS_REPLICA))).toBe("-ERR slot migration not allowed on replica.\r\n");
    for (const line of [`setslot 100 migrating ${B}`, `setslot 9000 importing ${B}`]) {
      const node = new OneNode(THREE_MASTERS);
      node.mustCluster(line);
      const text = "all slot states must be STABLE to start a slot migration task.";
      expect(errorReply(node), line).toBe(`-ERR ${text}\r\n`);
    }
    const node = new OneNode(THREE_MASTERS);
    node.mustCluster("delslots 7001");
    expect(errorReply(node)).toBe("-ERR slot has no owner: 7001\r\n");
  });

  test("MIGRATION IMPORT rejects slots that are already being imported", () => {
    const importing = { ...imported, ...active, ranges: [{ start: 7000, end: 8000 }] };
    const answer = (line: string): string => ask(line, { migrations: new MockMigrations([importing]) });
    expect(answer("migration import 8000 9000")).toBe(
      "-ERR overlapping import exists for slot range: 8000-9000\r\n",
    );
    expect(answer("migration import 8001 9000")).toBe("");
  });

  test.each([2, 3] as const)(
    "MIGRATION STATUS returns all fields of each job, newest first, in RESP%d",
    (protocol) => {
      const running = { ...imported, ...active, id: X, retries: 2, message: "lost" } as const;
      const migrations = new MockMigrations([exported, running]);
      const older = {
        id: JOB,
        slots: "0-10",
        source: A,
        dest: B,
        operation: "migrate",
        state: "completed",
        last_error: "",
        retries: 0,
        create_time: 1754870400123,
        start_time: 1754870400124,
        end_time: 1754870402001,
        write_pause_ms: 3,
      };
      const ends = { operation: "import", source: B, dest: A };
      const soFar = {
        state: "accumulate-buffer",
        last_error: "lost",
        retries: 2,
        end_time: -1,
        write_pause_ms: 0,
      };
      const newer = { ...older, ...ends, ...soFar, id: X };
      const reply = (line: string): string => ask(line, { migrations, protocol });
      expect(reply("migration status all")).toBe(
        `*2\r\n${wireMap(protocol, newer)}${wireMap(protocol, older)}`,
      );
      expect(reply(`migration status id ${JOB}`)).toBe(`*1\r\n${wireMap(protocol, older)}`);
      expect(reply(`migration status id ${A}`)).toBe("*0\r\n");
    },
  );

  test("MIGRATION STATUS reports that the user cancelled a job", () => {
    const migrations = new MockMigrations([{ ...exported, phase: "cancelled" }]);
    const reply = ask("migration status all", { migrations });
    expect(reply).toContain("$8\r\ncanceled\r\n");
    expect(reply).toContain("Cancelled due to user request");
  });

  test("MIGRATION CANCEL returns the number of cancelled jobs", () => {
    const migrations = new MockMigrations([exported, { ...exported, ...active, id: X }, { ...imported, ...active, id: A }]); // prettier-ignore
    expect(ask("migration cancel all", { migrations })).toBe(":2\r\n");
    expect(ask(`migration cancel id ${X}`, { migrations })).toBe(":1\r\n");
    expect(ask(`migration cancel id ${JOB}`, { migrations })).toBe(":0\r\n");
    expect(ask("migration cancel id ", { migrations })).toBe(":0\r\n");
  });
});

const MIGRATION_COMMANDS = [`migrateslots slotsrange 0 0 node ${B}`, "migration import 7000 7000"];

test.each(MIGRATION_COMMANDS)("%s is rejected inside a transaction, where a client cannot block", (line) => {
  const migrations = new MockMigrations();
  expect(ask(line, { migrations, cannotBlock: true })).toMatch(
    /^-ERR CLUSTER [A-Z ]+ waits for another server/,
  );
  expect(migrations.calls).toEqual([]);
});
