// Checks that the proxy refuses exactly the commands that docs/operators/proxy/README.md lists.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { commandsWith } from "../../../src/proxy/commands.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { ROOT, startRedis } from "../../support/servers.ts";

const scope = fileScope();

test("the proxy refuses exactly the commands that its documentation lists", async () => {
  const shard = await startRedis(scope);
  const proxy = await startProxy(scope, { servers: serverLines([shard]) });
  const { table } = commandsWith((await (await shard.connect()).reply("COMMAND")).raw);
  const refused = new Map<string, string[]>([
    ["fan_out", []],
    ["single server", []],
  ]);
  for (const { fullName, subcommands, command } of table.rows) {
    if (subcommands.length > 0) continue;
    const words = fullName.split("|");
    const client = await Client.open(proxy.port);
    const reply = await client.reply(
      ...words,
      ...Array<string>(Math.abs(command.arity) - words.length).fill("x"),
    );
    client.close();
    const text = reply.value.kind === "error" ? reply.value.text : "";
    for (const [why, names] of refused) if (text.includes(why)) names.push(fullName);
  }
  /**
   * Formats the command names as the README lists them. If all subcommands of a command except HELP are
   * refused, the README lists only the parent command.
   */
  const shown = (names: readonly string[]): string[] => {
    const whole = table.commands.filter(({ subcommands }) => {
      const others = subcommands.filter(({ command }) => command.name !== "help");
      return others.length > 0 && others.every(({ fullName }) => names.includes(fullName));
    });
    const isPart = (name: string): boolean => whole.some(({ fullName }) => name.startsWith(`${fullName}|`));
    return [...whole.map(({ fullName }) => fullName), ...names.filter((name) => !isPart(name))]
      .map((name) => name.replace("|", " ").toUpperCase())
      .toSorted();
  };
  const text = readFileSync(`${ROOT}docs/operators/proxy/README.md`, "utf8").replaceAll("\n", " ");
  const named = (before: string): string[] => text.split(before)[1]!.split(". ")[0]!.split(", ");
  expect(named("need `fan_out: true`: ")).toEqual(shown(refused.get("fan_out")!));
  expect(named("and are refused: ")).toEqual(shown(refused.get("single server")!));
});
