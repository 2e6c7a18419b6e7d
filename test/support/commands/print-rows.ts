// Developer tool that prints redis-server's commands as TypeScript entries (rows) for slotmesh's command
// table. The handler of each row is left blank, and so is all prose: slotmesh describes commands in its own
// words. Only the facts in the prose are printed, such as a formula or the names of new options.
//
//   bun test/support/commands/print-rows.ts connection    all commands of a group
//   bun test/support/commands/print-rows.ts get config    commands by name
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Command, KeySpec } from "../../../src/commands/row.ts";
import { Client } from "../client.ts";
import { freePort } from "../ports.ts";
import { codeSpans, firstFormula } from "./prose.ts";
import { redisFamilies } from "./redis-rows.ts";
import { eventually } from "../eventually.ts";

const wanted = new Set(process.argv.slice(2));
const port = await freePort();
const server = spawn("redis-server", ["--port", String(port), "--bind", "127.0.0.1", "--save", ""], {
  stdio: "ignore",
});
try {
  let client: Client | undefined;
  const open = async (): Promise<boolean> => {
    client = await Client.open(port, { protocol: 3 });
    return true;
  };
  await eventually(open, "redis-server accepts connections");
  for (const { group, rows } of await redisFamilies(client!)) {
    for (const row of rows.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      if (wanted.has(group) || wanted.has(row.name)) console.log(printRow(row, "  "));
    }
  }
  client?.close();
} finally {
  server.kill();
  await once(server, "exit");
}

function withoutProse(row: Command): Command {
  const { complexity, history, deprecated } = row;
  return {
    ...row,
    ...(complexity !== undefined && { complexity: firstFormula(complexity) }),
    ...(history && { history: history.map(([since, change]) => [since, codeSpans(change)] as const) }),
    ...(deprecated && { deprecated: { ...deprecated, replacedBy: codeSpans(deprecated.replacedBy) } }),
  };
}

function printRow(row: Command, indent: string): string {
  const { keys, summary: _, subcommands, ...fields } = withoutProse(row);
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
  if (keys !== undefined) lines.splice(3, 0, `keys: [${keys.map(printKeySpec).join(", ")}]`);
  lines.push('summary: ""');
  if (subcommands === undefined) lines.push("run: ");
  else {
    const sorted = subcommands.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    lines.push(
      `subcommands: [\n${sorted.map((sub) => printRow(sub, `${indent}    `)).join("\n")}\n${indent}  ]`,
    );
  }
  return `${indent}{\n${lines.map((line) => `${indent}  ${line},\n`).join("")}${indent}},`;
}

function printKeySpec({ flags, begin, find, notes }: KeySpec): string {
  const names = flags.map((flag) => JSON.stringify(flag)).join(", ");
  const spec = helperOf(begin, find, names);
  return notes === undefined ? spec : `withNotes(${spec}, "")`;
}

function helperOf(begin: KeySpec["begin"], find: KeySpec["find"], names: string): string {
  if (begin === "unknown" || find === "unknown") return `keysUnknown(${names})`;
  if ("keyword" in begin) {
    if (!("range" in find)) throw new Error(`no helper for a key count after the keyword ${begin.keyword}`);
    return `keysAfter(${JSON.stringify(begin.keyword)}, ${begin.startFrom}, ${JSON.stringify(find.range)}, ${names})`;
  }
  if ("keynum" in find) return `keysCounted(${begin.index}, ${names})`;
  const [last, step] = find.range;
  if (last === 0 && step === 1) return `keyAt(${begin.index}, ${names})`;
  return `keysFrom(${begin.index}, ${last}, ${step}, ${names})`;
}
