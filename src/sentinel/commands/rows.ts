// The command table for sentinel mode: the SENTINEL command, which exists only in this mode, and the regular
// commands that a sentinel also accepts. A row is one entry of the table.
import { families } from "../../commands/families.ts";
import { type Command, family, type RunnableTable } from "../../commands/family.ts";
import type { Handler } from "../../commands/context.ts";
import { CommandTable } from "../../commands/table.ts";
import * as handlers from "./handlers.ts";
import type { SentinelApi, SentinelHandler } from "./handlers.ts";

const admin = { flags: ["admin"] } as const satisfies Partial<Command>;

/** Common fields of the subcommands whose only argument is a master name. */
const masterSubcommand = { ...admin, arity: 3, syntax: "master-name" } as const satisfies Partial<Command>;

/** Adapts a sentinel handler to a regular command handler. */
type Bind = (handler: SentinelHandler) => Handler;

const sentinelRow = (on: Bind): Command => ({
  name: "sentinel",
  arity: -2,
  flags: ["admin"],
  since: "2.8.4",
  complexity: "Each subcommand has its own complexity.",
  summary: "Groups the subcommands that inspect and configure Sentinel monitoring.",
  subcommands: [
    {
      ...masterSubcommand,
      name: "ckquorum",
      since: "2.8.4",
      summary: "Checks whether enough sentinels are reachable to fail over a master.",
      run: on(handlers.checkQuorum),
    },
    {
      ...admin,
      name: "config",
      arity: -4,
      since: "6.2.0",
      complexity: "O(N) for N options.",
      syntax: "action(SET set(parameter value)... | GET parameter...)",
      summary: "Returns or sets global options of this sentinel.",
      run: on(handlers.config),
    },
    {
      ...admin,
      name: "debug",
      arity: -2,
      since: "7.0.0",
      complexity: "O(N) for N parameters.",
      syntax: "[data(parameter value)...]",
      summary: "Returns or sets this sentinel's timing parameters.",
      run: on(handlers.debug),
    },
    {
      ...masterSubcommand,
      name: "failover",
      since: "2.8.4",
      summary: "Forces a failover without agreement from the other sentinels.",
      run: on(handlers.failover),
    },
    {
      ...admin,
      name: "flushconfig",
      arity: 2,
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Rewrites the configuration file with the current state.",
      run: on(handlers.flushConfig),
    },
    {
      ...masterSubcommand,
      name: "get-master-addr-by-name",
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Returns a master's current address and port.",
      run: on(handlers.addressByName),
    },
    {
      name: "help",
      arity: 2,
      flags: ["loading", "stale"],
      since: "6.2.0",
      complexity: "O(1)",
      summary: "Lists the SENTINEL subcommands.",
      run: on(handlers.help),
    },
    {
      ...admin,
      name: "info-cache",
      arity: -3,
      since: "3.2.0",
      complexity: "O(N) for N instances.",
      syntax: "nodename...",
      summary: "Returns the cached INFO replies of masters and their replicas.",
      run: on(handlers.infoCache),
    },
    {
      ...admin,
      name: "is-master-down-by-addr",
      arity: 6,
      since: "2.8.4",
      complexity: "O(1)",
      syntax: "ip port current-epoch:integer runid",
      summary:
        "Reports whether this sentinel considers a master down, and optionally votes for a failover leader.",
      run: on(handlers.isMasterDown),
    },
    {
      ...masterSubcommand,
      name: "master",
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Returns the state and settings of a master.",
      run: on(handlers.describe),
    },
    {
      ...admin,
      name: "masters",
      arity: 2,
      since: "2.8.4",
      complexity: "O(N) for N masters.",
      summary: "Returns the state and settings of all monitored masters.",
      run: on(handlers.masters),
    },
    {
      ...admin,
      name: "monitor",
      arity: 6,
      since: "2.8.4",
      complexity: "O(1)",
      syntax: "name ip port quorum:integer",
      summary: "Starts monitoring a master.",
      run: on(handlers.monitor),
    },
    {
      ...admin,
      name: "myid",
      arity: 2,
      since: "6.2.0",
      complexity: "O(1)",
      summary: "Returns this sentinel's ID.",
      run: on(handlers.myId),
    },
    {
      ...admin,
      name: "pending-scripts",
      arity: 2,
      since: "2.8.4",
      summary: "Lists the running and queued notification and reconfiguration scripts.",
      run: on(handlers.pendingScripts),
    },
    {
      ...masterSubcommand,
      name: "remove",
      since: "2.8.4",
      complexity: "O(1)",
      summary: "Stops monitoring a master.",
      run: on(handlers.remove),
    },
    {
      ...masterSubcommand,
      name: "replicas",
      since: "5.0.0",
      complexity: "O(N) for N replicas.",
      summary: "Lists a master's replicas and their state.",
      run: on(handlers.replicas),
    },
    {
      ...admin,
      name: "reset",
      arity: 3,
      since: "2.8.4",
      complexity: "O(N) for N monitored masters.",
      syntax: "pattern",
      summary: "Clears the discovered replicas, sentinels and failover state of matching masters.",
      run: on(handlers.reset),
    },
    {
      ...masterSubcommand,
      name: "sentinels",
      since: "2.8.4",
      complexity: "O(N) for N Sentinels.",
      summary: "Lists the other sentinels that monitor a master.",
      run: on(handlers.sentinels),
    },
    {
      ...admin,
      name: "set",
      arity: -5,
      since: "2.8.4",
      complexity: "O(1)",
      syntax: "master-name data(option value)...",
      summary: "Sets monitoring options of a master.",
      run: on(handlers.set),
    },
    {
      ...admin,
      name: "simulate-failure",
      arity: -3,
      since: "3.2.0",
      syntax: '[mode(crash-after-election="" | crash-after-promotion="" | help="")...]',
      summary: "Makes this sentinel crash during the next failover that it leads, for testing.",
      run: on(handlers.simulateFailure),
    },
    {
      ...masterSubcommand,
      name: "slaves",
      since: "2.8.0",
      complexity: "O(N) for N replicas.",
      deprecated: { since: "5.0.0", replacedBy: "`SENTINEL REPLICAS`" },
      summary: "Lists a master's replicas and their state.",
      run: on(handlers.replicas),
    },
  ],
});

/** Regular commands that have a different handler in sentinel mode. */
const OVERRIDES: Readonly<Record<string, SentinelHandler>> = {
  "acl|setuser": handlers.setSentinelUser,
  publish: handlers.publishHello,
  role: handlers.role,
};

/**
 * Builds the sentinel's command table: SENTINEL, plus every regular command whose row has `sentinel: true`.
 */
export function sentinelTable(sentinel: () => SentinelApi): RunnableTable {
  const on: Bind = (handler) => (ctx, args, reply) => handler(sentinel(), args, reply, ctx);
  const rowOf = (row: Command, name = row.name): Command => {
    const subcommands = row.subcommands?.map((each) => rowOf(each, `${name}|${each.name}`));
    if (subcommands !== undefined) return { ...row, subcommands };
    const handler = OVERRIDES[name];
    return handler === undefined ? row : { ...row, run: on(handler) };
  };
  const shared = families.map(({ group, rows }) =>
    family(
      group,
      rows.filter((row) => row.sentinel === true).map((row) => rowOf(row)),
    ),
  );
  return new CommandTable([...shared, family("sentinel", [sentinelRow(on)])]);
}
