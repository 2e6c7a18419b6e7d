// Classifies a console command by its effect. The flags, categories and key specs of its row decide, and the
// lists here cover what a row does not express. A command is a read only if a rule identifies it as one.
import { lowerAscii } from "../../base/ascii.ts";
import { categoriesOf } from "../../commands/categories.ts";
import { type Row, usesConnectionState } from "../../commands/table.ts";
import { isSecretDirective } from "../../config/config.ts";
import { findDirective } from "../../config/directives.ts";
import type { CommandLine } from "./command-line.ts";

/**
 * - `connection`: only changes or depends on the state of its connection, or turns the connection into a stream
 * - `read`: changes nothing
 * - `secret`: changes nothing, but the reply may contain passwords, their hashes or source code
 * - `write`: adds or modifies data, or runs code that cannot write
 * - `destructive`: removes data or reconfigures a node, or has an unknown effect
 */
export type Effect = "connection" | "read" | "secret" | "write" | "destructive";

/** Builds a set of full names. `a|b,c` stands for the subcommands `a|b` and `a|c`. */
function names(text: string): ReadonlySet<string> {
  const expand = (entry: string): string[] => {
    const [command, subcommands] = entry.split("|");
    return subcommands?.split(",").map((subcommand) => `${command}|${subcommand}`) ?? [entry];
  };
  return new Set(text.trim().split(/\s+/).flatMap(expand));
}

/** Reads without the `readonly` flag, which only commands that read keys have. */
const INSPECTIONS = names(`
  ping echo time info role lastsave command script|exists slowlog|len commandlog|len hotkeys|get
  acl|cat,genpass,whoami
  client|getname,getredir,id,info,list,trackinginfo
  cluster|count-failure-reports,countkeysinslot,getkeysinslot,getslotmigrations,info,keyslot,links,myid
  cluster|myshardid,nodes,replicas,shards,slaves,slot-stats,slots
  command|count,docs,getkeys,getkeysandflags,info,list
  latency|doctor,graph,histogram,history,latest
  memory|doctor,malloc-stats,stats
  pubsub|channels,numpat,numsub,shardchannels,shardnumsub
  sentinel|ckquorum,get-master-addr-by-name,info-cache,master,masters,myid,replicas,sentinels,slaves`);

const SECRETS = names(`
  config|get slowlog|get commandlog|get module|list script|show function|dump,list,stats
  acl|dryrun,getuser,list,log,users`);

/** With a negative count, SRANDMEMBER and the like repeat elements, until the reply exhausts the node's memory. */
const MAX_REPEATS = 1000;

export function effectOf({ row, words, keys }: CommandLine): Effect {
  if (row === undefined) return "destructive";
  const { fullName, command, group } = row;
  const args = words.slice(row.container === undefined ? 1 : 2).map(lowerAscii);
  // A container without a subcommand only replies with an error.
  if (INSPECTIONS.has(fullName) || command.name === "help" || command.run === undefined) return "read";
  if (usesConnectionState(row) || command.waitsForWrites) return "connection";
  if (fullName === "config|get" && args.every(isPublicDirective)) return "read";
  if (fullName === "acl|log" && args.includes("reset")) return "destructive";
  if (SECRETS.has(fullName)) return "secret";
  if (/rand(member|field)$/.test(fullName) && Number(args[1]) < -MAX_REPEATS) return "destructive";
  if (fullName === "ft.create" && args.includes("temporary")) return "destructive";
  if (command.flags.includes("readonly")) return hasSideEffect(row) ? "write" : "read";
  if (fullName === "script|load" || (fullName === "sort" && !args.includes("store"))) return "write";
  if (group === "scripting" || categoriesOf(row).includes("dangerous")) return "destructive";
  // A pop is an ordinary write, because it returns the elements that it removes.
  const isCollection = group !== "generic" && group !== "string";
  const deletes = keys.some(
    ({ flags }) => flags.includes("delete") && !(isCollection && flags.includes("access")),
  );
  return deletes ? "destructive" : "write";
}

/** PFCOUNT rewrites its key, TOUCH affects eviction, and even a read-only script can occupy a node forever. */
const hasSideEffect = ({ command }: Row): boolean =>
  command.flags.includes("may_replicate") || command.runs !== undefined || command.name === "touch";

/** False for a pattern and for an unknown directive, because either may select a password. */
const isPublicDirective = (name: string): boolean =>
  findDirective(name) !== undefined && !isSecretDirective(name);
