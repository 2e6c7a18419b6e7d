// Command table entries for ACL.
import { type Command, family } from "../family.ts";
import * as acl from "./handlers.ts";

const open = { flags: ["noscript", "loading", "stale"], since: "6.0.0" } as const satisfies Partial<Command>;
const admin = { ...open, flags: ["admin", ...open.flags] } as const satisfies Partial<Command>;

const PER_USER = "O(N) for N users.";
const CHANNEL_PATTERNS = ["6.2.0", "A user has patterns for Pub/Sub channels."] as const;

const subcommands: readonly Command[] = [
  {
    ...open,
    name: "cat",
    anyMasterAnswers: true,
    arity: -2,
    complexity: "O(1), because the command table never changes.",
    syntax: "[category]",
    summary: "Lists the ACL categories, or the commands in one category.",
    run: acl.categories,
  },
  {
    ...admin,
    name: "deluser",
    arity: -3,
    complexity: "O(1) amortized for a user of ordinary size.",
    syntax: "username...",
    summary: "Deletes users and disconnects their clients.",
    tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
    run: acl.deleteUsers,
  },
  {
    ...admin,
    name: "dryrun",
    arity: -4,
    since: "7.0.0",
    complexity: "O(1).",
    syntax: "username command [arg...]",
    summary: "Checks whether a user may run a command.",
    run: acl.dryRun,
  },
  {
    ...open,
    name: "genpass",
    anyMasterAnswers: true,
    arity: -2,
    complexity: "O(1)",
    syntax: "[bits:integer]",
    summary: "Generates a random password.",
    run: acl.generatePassword,
  },
  {
    ...admin,
    name: "getuser",
    anyMasterAnswers: true,
    arity: 3,
    complexity: "O(N) for a user with N passwords, command rules and patterns.",
    syntax: "username",
    history: [
      CHANNEL_PATTERNS,
      [
        "7.0.0",
        "The reply lists selectors, and shows key and channel patterns as rule text instead of arrays.",
      ],
    ],
    summary: "Returns the flags, password hashes and permissions of a user.",
    run: acl.getUser,
  },
  {
    ...open,
    name: "help",
    arity: 2,
    flags: ["loading", "stale"],
    complexity: "O(1)",
    summary: "Lists the subcommands of ACL.",
    run: acl.help,
  },
  {
    ...admin,
    name: "list",
    anyMasterAnswers: true,
    arity: 2,
    complexity: PER_USER,
    summary: "Returns all users in the format of the ACL file.",
    run: acl.list,
  },
  {
    ...admin,
    name: "load",
    onAllNodes: "any",
    arity: 2,
    complexity: PER_USER,
    summary: "Replaces all users with those in the ACL file.",
    run: acl.load,
  },
  {
    ...admin,
    name: "log",
    arity: -2,
    complexity: "O(N) for N entries in the reply.",
    syntax: "[operation(count | RESET)]",
    summary: "Returns or clears the latest denied requests and failed authentications.",
    history: [["7.2.0", "Each entry has an ID, and the times of its first and latest occurrence."]],
    run: acl.log,
  },
  {
    ...admin,
    name: "save",
    arity: 2,
    complexity: PER_USER,
    summary: "Writes all users to the ACL file.",
    tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
    run: acl.save,
  },
  {
    ...admin,
    name: "setuser",
    arity: -3,
    complexity: "O(N) for N rules in the request.",
    syntax: "username [rule...]",
    history: [
      CHANNEL_PATTERNS,
      ["7.0.0", "Rules can define selectors, and can grant reading and writing of keys separately."],
    ],
    summary: "Creates a user or changes its rules.",
    tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
    run: acl.setUser,
  },
  {
    ...admin,
    name: "users",
    anyMasterAnswers: true,
    arity: 2,
    complexity: PER_USER,
    summary: "Lists the names of all users.",
    run: acl.users,
  },
  {
    ...open,
    name: "whoami",
    anyMasterAnswers: true,
    arity: 2,
    complexity: "O(1)",
    summary: "Returns the user of this connection.",
    run: acl.whoAmI,
  },
];

export const aclFamily = family("server", [
  {
    name: "acl",
    sentinel: true,
    arity: -2,
    flags: [],
    since: "6.0.0",
    complexity: "Each subcommand has its own complexity.",
    summary: "Groups the subcommands that manage users and their permissions.",
    subcommands,
  },
]);
