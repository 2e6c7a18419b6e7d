// The command table for sentinel mode: the SENTINEL command, which exists only in this mode, and the regular
// commands that a sentinel also accepts. A row is one entry of the table.
import { families } from "../../commands/families.ts";
import { family } from "../../commands/family.ts";
import type { Command, Handler } from "../../commands/row.ts";
import { CommandTable } from "../../commands/table.ts";
import * as handlers from "./handlers.ts";
import type { SentinelFace, SentinelHandler } from "./handlers.ts";

const admin = { flags: ["admin"] } as const satisfies Partial<Command>;

/** Common fields of the subcommands whose only argument is a master name. */
const ofMaster = { ...admin, arity: 3, syntax: "master-name" } as const satisfies Partial<Command>;

/** Adapts a sentinel handler to a regular command handler. */
type Bind = (handler: SentinelHandler) => Handler;

const sentinelRow = (on: Bind): Command => ({
  name: "sentinel",
  arity: -2,
  flags: ["admin"],
  since: "2.8.4",
  complexity: "Depends on subcommand.",
  summary: "Groups the commands about watched masters.",
  subcommands: [
    {
      ...ofMaster,
      name: "ckquorum",
      since: "2.8.4",
      summary: "Tells whether enough sentinels are up to fail a master over.",
      run: on(handlers.checkQuorum),
    },
    {
      ...admin,
      name: "config",
      arity: -3,
      since: "6.2.0",
      complexity: "O(1)",
      syntax: "set_or_get(SET set_param_value(parameter value)... | GET parameter...)",
      summary: "Shows or sets options of this sentinel.",
      run: on(handlers.config),
    },
    {
      ...admin,
      name: "debug",
      arity: -2,
      since: "7.0.0",
      complexity: "O(N) where N is the number of configurable parameters",
      syntax: "parameter_value(parameter value)...",
      summary: "Shows or sets the periods this sentinel lives by.",
      run: on(handlers.debug),
    },
    {
      ...ofMaster,
      name: "failover",
      since: "2.8.4",
      summary: "Has a replica take over from its master.",
      run: on(handlers.failover),
    },
    {
      ...admin,
      name: "flushconfig",
      arity: 2,
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Writes the configuration file.",
      run: on(handlers.flushConfig),
    },
    {
      ...ofMaster,
      name: "get-master-addr-by-name",
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Tells the address of a master.",
      run: on(handlers.addressByName),
    },
    {
      name: "help",
      arity: 2,
      flags: ["loading", "stale"],
      since: "6.2.0",
      complexity: "O(1)",
      summary: "Describes the subcommands.",
      run: on(handlers.help),
    },
    {
      ...admin,
      name: "info-cache",
      arity: -3,
      since: "3.2.0",
      complexity: "O(N) where N is the number of instances",
      syntax: "nodename...",
      summary: "Shows what INFO of masters and replicas said last.",
      run: on(handlers.infoCache),
    },
    {
      ...admin,
      name: "is-master-down-by-addr",
      arity: 6,
      since: "2.8.4",
      complexity: "O(1)",
      syntax: "ip port current-epoch:integer runid",
      summary: "Tells whether a master is down for this sentinel, and gives its vote.",
      run: on(handlers.isMasterDown),
    },
    {
      ...ofMaster,
      name: "master",
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Shows what is known of a master.",
      run: on(handlers.describe),
    },
    {
      ...admin,
      name: "masters",
      arity: 2,
      since: "2.8.4",
      complexity: "O(N) where N is the number of masters",
      summary: "Shows what is known of all masters.",
      run: on(handlers.masters),
    },
    {
      ...admin,
      name: "monitor",
      arity: 6,
      since: "2.8.4",
      complexity: "O(1)",
      syntax: "name ip port quorum:integer",
      summary: "Begins to watch a master.",
      run: on(handlers.monitor),
    },
    {
      ...admin,
      name: "myid",
      arity: 2,
      since: "6.2.0",
      complexity: "O(1)",
      summary: "Tells the id of this sentinel.",
      run: on(handlers.myId),
    },
    {
      ...admin,
      name: "pending-scripts",
      arity: 2,
      since: "2.8.4",
      summary: "Shows scripts that run or wait.",
      run: on(handlers.pendingScripts),
    },
    {
      ...ofMaster,
      name: "remove",
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Watches a master no more.",
      run: on(handlers.remove),
    },
    {
      ...ofMaster,
      name: "replicas",
      since: "5.0.0",
      complexity: "O(N) where N is the number of replicas",
      summary: "Shows the replicas of a master.",
      run: on(handlers.replicas),
    },
    {
      ...admin,
      name: "reset",
      arity: 3,
      since: "2.8.4",
      complexity: "O(N) where N is the number of monitored masters",
      syntax: "pattern",
      summary: "Forgets what was found out of masters.",
      run: on(handlers.reset),
    },
    {
      ...ofMaster,
      name: "sentinels",
      since: "2.8.4",
      complexity: "O(N) where N is the number of Sentinels",
      summary: "Shows the other sentinels of a master.",
      run: on(handlers.sentinels),
    },
    {
      ...admin,
      name: "set",
      arity: -5,
      since: "2.8.4",
      complexity: "O(1)",
      syntax: "master-name option_value(option value)...",
      summary: "Sets options of a master.",
      run: on(handlers.set),
    },
    {
      ...admin,
      name: "simulate-failure",
      arity: -3,
      since: "3.2.0",
      syntax: '[mode(crash-after-election="" | crash-after-promotion="" | help="")...]',
      summary: "Has this sentinel crash in the next failover it leads.",
      run: on(handlers.simulateFailure),
    },
    {
      ...ofMaster,
      name: "slaves",
      since: "2.8.0",
      complexity: "O(N) where N is the number of slaves",
      deprecated: { since: "5.0.0", replacedBy: "`SENTINEL REPLICAS`" },
      summary: "Shows the replicas of a master.",
      run: on(handlers.replicas),
    },
  ],
});

/** Regular commands that have a different handler in sentinel mode. */
const OTHERWISE: Readonly<Record<string, SentinelHandler>> = {
  publish: handlers.publishHello,
  role: handlers.role,
};

/**
 * Builds the sentinel's command table: SENTINEL, plus every regular command whose row has `sentinel: true`.
 */
export function sentinelTable(sentinel: () => SentinelFace): CommandTable {
  const on: Bind = (handler) => (ctx, args, reply) => handler(sentinel(), args, reply, ctx);
  const rowOf = (row: Command): Command => {
    const handler = OTHERWISE[row.name];
    return handler === undefined ? row : { ...row, run: on(handler) };
  };
  const shared = families.map(({ group, rows }) =>
    family(group, rows.filter((row) => row.sentinel === true).map(rowOf)),
  );
  return new CommandTable([...shared, family("sentinel", [sentinelRow(on)])]);
}
