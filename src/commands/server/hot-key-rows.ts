// The command table entry for HOTKEYS.
import type { Command } from "../family.ts";
import * as hotKeys from "./hot-keys.ts";

const SUBCOMMAND = {
  arity: 2,
  flags: ["admin", "noscript"],
  since: "8.6.0",
  complexity: "O(1)",
  tips: ["request_policy:special"],
} as const satisfies Partial<Command>;

export const hotKeysRow: Command = {
  name: "hotkeys",
  arity: -2,
  flags: [],
  since: "8.6.0",
  complexity: "Each subcommand has its own complexity.",
  summary: "Groups the subcommands that find the keys with the most CPU time or network traffic.",
  subcommands: [
    {
      ...SUBCOMMAND,
      name: "get",
      databases: "all",
      complexity: "O(K) for K keys in the reply.",
      tips: ["nondeterministic_output", "request_policy:special", "response_policy:special"],
      summary: "Returns the results of the current or last hot key tracking.",
      run: hotKeys.get,
    },
    {
      name: "help",
      arity: 2,
      flags: ["loading", "stale"],
      since: "8.6.1",
      complexity: "O(1)",
      summary: "Lists the subcommands of HOTKEYS.",
      run: hotKeys.help,
    },
    {
      ...SUBCOMMAND,
      name: "reset",
      summary: "Discards the results of hot key tracking.",
      run: hotKeys.reset,
    },
    {
      ...SUBCOMMAND,
      name: "start",
      arity: -2,
      syntax:
        "METRICS metrics(count:integer [CPU] [NET]) [COUNT k:integer] [DURATION seconds:integer] " +
        "[SAMPLE ratio:integer] [SLOTS slots(count:integer slot:integer...)]",
      summary: "Discards earlier results and starts tracking hot keys.",
      run: hotKeys.start,
    },
    {
      ...SUBCOMMAND,
      name: "stop",
      summary: "Stops tracking hot keys and keeps the results.",
      run: hotKeys.stop,
    },
  ],
};
