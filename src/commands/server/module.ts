// The MODULE command. slotmesh loads no modules, but clients and tools call MODULE LIST to detect features.
import { ReplyError } from "../../resp/errors.ts";
import { writeHelp } from "../help.ts";
import type { Command } from "../family.ts";
import { BUILT_IN_MODULES, writeModules } from "./built-in-modules.ts";

const HELP = [["LIST", "List the Redis modules whose commands are built into slotmesh."]] as const;

function refuse(): never {
  throw new ReplyError("ERR slotmesh does not support modules");
}

export const moduleRow: Command = {
  name: "module",
  arity: -2,
  flags: [],
  since: "4.0.0",
  complexity: "Each subcommand has its own complexity.",
  summary: "Groups the subcommands for modules.",
  subcommands: [
    {
      name: "help",
      arity: 2,
      flags: ["loading", "stale"],
      since: "5.0.0",
      complexity: "O(1)",
      summary: "Lists the subcommands of MODULE.",
      run: (_ctx, _args, reply) => writeHelp("MODULE", HELP, reply),
    },
    {
      name: "list",
      anyMasterAnswers: true,
      arity: 2,
      flags: ["admin", "noscript"],
      since: "4.0.0",
      complexity: "O(N) for N modules.",
      tips: ["nondeterministic_output_order"],
      summary: "Lists the Redis modules whose commands are built in.",
      run: (_ctx, _args, reply) => writeModules(BUILT_IN_MODULES, reply),
    },
    {
      name: "load",
      arity: -3,
      flags: ["admin", "noscript", "no_async_loading"],
      since: "4.0.0",
      complexity: "O(1)",
      syntax: "path [arg...]",
      summary: "Returns an error: loadable modules are not supported.",
      run: refuse,
    },
    {
      name: "loadex",
      arity: -3,
      flags: ["admin", "noscript", "no_async_loading"],
      since: "7.0.0",
      complexity: "O(1)",
      syntax: "path [CONFIG... configs(name value)] [ARGS args...]",
      summary: "Returns an error: loadable modules are not supported.",
      run: refuse,
    },
    {
      name: "unload",
      arity: 3,
      flags: ["admin", "noscript", "no_async_loading"],
      since: "4.0.0",
      complexity: "O(1)",
      syntax: "name",
      summary: "Returns an error: loadable modules are not supported.",
      run: refuse,
    },
  ],
};
