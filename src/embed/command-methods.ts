// Builds the methods `command` and `commandIn` of a handle from one function that sends requests.
import { DATABASE_COUNT } from "../../assembly/abi.ts";
import type { CommandReply, NodeHandle, ReplyAs } from "./api.ts";
import { readInteger } from "./validation/arguments.ts";

export type CommandMethods = Required<Pick<NodeHandle, "command" | "commandIn">>;

export function commandMethods(
  run: (database: number, words: readonly unknown[]) => Promise<CommandReply>,
): CommandMethods {
  return {
    command: (...words) => run(0, words),
    commandIn: async <T>(database: number, ...words: unknown[]) =>
      (await run(readInteger("the database", database, 0, DATABASE_COUNT - 1), words)) as ReplyAs<T>,
  };
}
