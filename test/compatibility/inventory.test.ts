// Checks that every command and directive of each earlier release still exists.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { fileScope } from "../support/cleanup.ts";
import { storedPath } from "./stored.ts";
import { RELEASES, startNode } from "./subject.ts";

const scope = fileScope();

describe.each([...RELEASES])("%s", (release) => {
  const linesOf = (file: string): string[] =>
    readFileSync(storedPath(release, file), "utf8").trimEnd().split("\n");

  test("a node starts with every directive set to the release's default, and has every command", async () => {
    const directives = linesOf("directives.txt").map((line) => {
      const [name = "", ...words] = line.split(" ");
      return { name, value: words.join(" ") };
    });
    // Skip `replicaof`, whose empty default is not valid in a configuration file. Quote empty values, and
    // also `proc-title-template`, which is one argument that contains spaces.
    const config = directives
      .filter(({ name }) => !["replicaof", "slaveof"].includes(name))
      .map(({ name, value }) =>
        value === "" || name === "proc-title-template" ? `${name} "${value}"` : `${name} ${value}`,
      );
    const client = await (await startNode(scope, ["server"], {}, { config })).connect();
    const replies = await Promise.all(directives.map(({ name }) => client.ask("CONFIG", "GET", name)));
    expect(replies).toEqual(directives.map(({ name, value }) => [name, value]));
    const commands = (await client.ask("COMMAND", "LIST")) as string[];
    expect(linesOf("commands.txt").filter((name) => !commands.includes(name))).toEqual([]);
  });
});
