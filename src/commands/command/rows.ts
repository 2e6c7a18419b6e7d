// Command table entries for COMMAND and its subcommands.
import { type Command, family } from "../family.ts";
import { all, count, docs, getKeys, getKeysAndFlags, help, info, list } from "./command.ts";

const flags = ["loading", "stale"] as const;

const categories = ["connection"] as const;

const tips = ["nondeterministic_output_order"] as const;

const subcommands: readonly Command[] = [
  {
    name: "count",
    arity: 2,
    flags,
    categories,
    since: "2.8.13",
    complexity: "O(1)",
    summary: "Counts the commands of this server.",
    run: count,
  },
  {
    name: "docs",
    arity: -2,
    flags,
    categories,
    tips,
    since: "7.0.0",
    complexity: "O(N) to describe N commands.",
    summary: "Returns the documentation and argument syntax of commands.",
    syntax: "[command-name...]",
    run: docs,
  },
  {
    name: "getkeys",
    arity: -3,
    flags,
    categories,
    since: "2.8.13",
    complexity: "O(N) for a command with N arguments.",
    summary: "Lists the keys of a complete command.",
    syntax: "command [arg...]",
    run: getKeys,
  },
  {
    name: "getkeysandflags",
    arity: -3,
    flags,
    categories,
    since: "7.0.0",
    complexity: "O(N) for a command with N arguments.",
    summary: "Lists the keys of a complete command with their access flags.",
    syntax: "command [arg...]",
    run: getKeysAndFlags,
  },
  {
    name: "help",
    arity: 2,
    flags,
    categories,
    since: "5.0.0",
    complexity: "O(1)",
    summary: "Lists the subcommands of COMMAND.",
    run: help,
  },
  {
    name: "info",
    arity: -2,
    flags,
    categories,
    tips,
    since: "2.8.13",
    complexity: "O(N) to describe N commands.",
    summary: "Returns the arity, flags, key positions and ACL categories of commands.",
    history: [["7.0.0", "A request without names describes every command."]],
    syntax: "[command-name...]",
    run: info,
  },
  {
    name: "list",
    arity: -2,
    flags,
    categories,
    tips,
    since: "7.0.0",
    complexity: "O(N) for a server with N commands.",
    summary: "Lists the names of commands.",
    syntax: "[FILTERBY filterby(MODULE module-name | ACLCAT category | PATTERN pattern)]",
    run: list,
  },
];

export const commandFamily = family("server", [
  {
    name: "command",
    sentinel: true,
    arity: -1,
    flags,
    categories,
    tips,
    since: "2.8.13",
    complexity: "O(N) for a server with N commands.",
    summary: "Describes every command that this server supports.",
    run: all,
    subcommands,
  },
]);
