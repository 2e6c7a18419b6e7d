// Writes the reply to the HELP subcommand of a container command such as CLIENT: a heading, then the usage of
// each subcommand with an indented description.
import type { Reply } from "../resp/reply.ts";

export type HelpLine = readonly [usage: string, description: string];

/** Writes the help text, and appends an entry for HELP itself. */
export function writeHelp(container: string, lines: readonly HelpLine[], reply: Reply): void {
  const own: HelpLine = ["HELP", "Show this help."];
  reply.array(1 + (lines.length + 1) * 2);
  reply.simple(`${container} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`);
  for (const [usage, description] of [...lines, own]) {
    reply.simple(usage);
    reply.simple(`    ${description}`);
  }
}
