// Builds the base layer: the engine, the logs, statistics, and the state that decides which requests may run.
import type { DatabaseScope } from "../../commands/databases.ts";
import type { RunnableTable } from "../../commands/family.ts";
import type { Config } from "../../config/config.ts";
import { renameCommands } from "../../config/renamed-commands.ts";
import { ReplyArena } from "../../engine/arena.ts";
import { Args } from "../../engine/args.ts";
import { Keys } from "../../engine/keys.ts";
import { Memory } from "../../engine/memory.ts";
import { Rdb } from "../../engine/rdb.ts";
import { RequestArena } from "../../engine/request-memory.ts";
import { keyTimeMs, steadyMs } from "../../io/clock.ts";
import type { FaultDomain } from "../../io/fault-domain.ts";
import { randomFraction, randomWords } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import { MutationLog } from "../../log/mutation-log.ts";
import { Backlog } from "../../replication/backlog.ts";
import { Reply } from "../../resp/reply.ts";
import { type Catalog, Catalogs } from "../../search/catalog.ts";
import { Conditions } from "./conditions.ts";
import { Gates } from "./gates.ts";
import { LatencyMonitor } from "./latency-monitor.ts";
import { adoptOpenedDirectory } from "./opened-directory.ts";
import { NodeRole } from "./role.ts";
import { openDirectory, openLog } from "./setup.ts";
import { Stats } from "./stats.ts";
import { NodeStatus } from "./status.ts";
import { UpwardLinks } from "./upward-links.ts";

export interface BaseLayer {
  readonly config: Config;
  /** False if the directory is temporary, so that its files need not survive a crash. */
  readonly isDurable: boolean;
  /** The absolute `dir`, against which relative paths are resolved. */
  readonly directory: string;
  /** True if `openServer` has used the directory. */
  readonly isOpenedDirectory: boolean;
  readonly log: Log;
  /** The commands under their original names, which ACL rules use. */
  readonly commands: RunnableTable;
  /** The commands after `rename-command`. */
  readonly table: RunnableTable;
  readonly memory: Memory;
  readonly requests: RequestArena;
  readonly replies: ReplyArena;
  readonly reply: Reply;
  readonly args: Args;
  readonly keys: Keys;
  readonly databaseScope: DatabaseScope;
  readonly rdb: Rdb;
  /** The definitions of the search indexes. */
  readonly catalogs: Catalogs;
  /** The catalog of database 0. */
  readonly catalog: Catalog;
  readonly mutations: MutationLog;
  readonly backlog: Backlog;
  readonly role: NodeRole;
  readonly stats: Stats;
  readonly latencyMonitor: LatencyMonitor;
  readonly status: NodeStatus;
  /** Runs all of the node's timer and socket callbacks. */
  readonly domain: FaultDomain;
  readonly conditions: Conditions;
  readonly gates: Gates;
  readonly links: UpwardLinks;
}

/** Throws a StartError if `dir` or the log file is unusable, and a FatalConfigError for an invalid rename. */
export function createBase(config: Config, commands: RunnableTable, isDurable: boolean): BaseLayer {
  const memory = new Memory({ seed: randomWords() });
  const requests = new RequestArena(memory);
  const replies = new ReplyArena(memory);
  const reply = new Reply(replies);
  const args = new Args(memory);
  const keys = new Keys(memory, randomFraction);
  const rdb = new Rdb(memory);

  const table = renameCommands(commands, config.renames);
  const directory = openDirectory(config);
  const isOpenedDirectory = isDurable && adoptOpenedDirectory(config, directory);
  const log = openLog(config, directory);
  memory.nowMs = keyTimeMs();
  memory.steadyMs = steadyMs();

  const mutations = new MutationLog();
  const backlog = new Backlog();
  mutations.add(backlog);

  const role = new NodeRole();
  const stats = new Stats(table.rows.length);
  const latencyMonitor = new LatencyMonitor();
  const status = new NodeStatus(log);
  const conditions = new Conditions(config, role);
  const gates = new Gates(table, conditions);

  const links = new UpwardLinks();
  links.declare(conditions, "countGoodReplicas");
  const catalogs = new Catalogs();
  keys.pinned.indexes = catalogs;
  return {
    config,
    isDurable,
    directory,
    isOpenedDirectory,
    log,
    commands,
    table,
    memory,
    requests,
    replies,
    reply,
    args,
    keys,
    databaseScope: { count: config.number("databases"), hasAll: true, hasUsedOthers: false },
    rdb,
    catalog: catalogs.of(0),
    catalogs,
    mutations,
    backlog,
    role,
    stats,
    latencyMonitor,
    status,
    domain: status.domain,
    conditions,
    gates,
    links,
  };
}
