// Builds the execution layer: scripts, the checks that admit a request, and the pipeline that runs it.
import type { BaseLayer } from "../base/layer.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { AccessLayer } from "../access/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import { Admission } from "./admission.ts";
import { CallTimer } from "./call-timer.ts";
import { type CommandLogs, createCommandLogs } from "./command-log.ts";
import { CommandRunner } from "./command-runner.ts";
import { Dispatcher } from "./dispatch.ts";
import { Exec } from "./exec.ts";
import { RequestFaults } from "./faults.ts";
import { NodeHotKeys } from "./hot-keys/hot-keys.ts";
import { CommandObserver } from "./observer.ts";
import { FastPath } from "./pipeline/fast-path.ts";
import { Lookahead } from "./pipeline/lookahead.ts";
import { ShortTransactions } from "./pipeline/short-transactions.ts";
import { Preparations } from "./preparation/preparations.ts";
import { claimIndexer, TrimPlanner } from "./preparation/streams.ts";
import { RequestContext } from "./request-context.ts";
import { RequestErrors } from "./request-errors.ts";
import { RequestProcessor } from "./request-processor.ts";
import { Router } from "./router.ts";
import { ScriptCalls } from "./script-calls.ts";
import { DeclaredFlags } from "./scripting/declared-flags.ts";
import { NodeFunctions } from "./scripting/functions.ts";
import { LongScripts } from "./scripting/long-scripts.ts";
import { NodeScripting } from "./scripting/scripting.ts";
import { SteppedRestores } from "./stepped-restores.ts";
import { NodeTransactions } from "./transactions.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly access: AccessLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
}

interface Scripts {
  readonly longScripts: LongScripts;
  readonly scripting: NodeScripting;
  readonly functions: NodeFunctions;
  readonly declared: DeclaredFlags;
}

interface Checks {
  readonly router: Router;
  readonly transactions: NodeTransactions;
  readonly restores: SteppedRestores;
  readonly preparations: Preparations;
  readonly faults: RequestFaults;
  readonly admission: Admission;
}

interface Observers {
  readonly context: RequestContext;
  readonly commandLogs: CommandLogs;
  readonly observer: CommandObserver;
  readonly hotKeys: NodeHotKeys;
}

export interface ExecutionLayer extends Scripts, Checks, Observers {
  readonly dispatcher: Dispatcher;
}

export function createExecution(lower: LowerLayers): ExecutionLayer {
  const { args, conditions, config, gates, links, memory, replies, reply, requests, stats, table } =
    lower.base;
  const { clients, generations, logs, output } = lower.connections;
  const { acl } = lower.access;
  const { changes, eviction, feed, frame, memoryCeiling } = lower.writes;
  const { blocking, pushes, tracking } = lower.pubsub;

  const scripts = createScripts(lower);
  const checks = createChecks(lower, scripts, (client) => dispatcher.run(client));
  const observers = createObservers(lower);
  const { declared, scripting } = scripts;
  const { admission, router, transactions } = checks;
  const { context, observer } = observers;

  const errors = new RequestErrors({
    args,
    clients,
    observer,
    output,
    replies,
    stats,
    table,
    tracking,
    transactions,
  });
  const runner = new CommandRunner(
    {
      args,
      changes,
      context,
      errors,
      feed,
      generations,
      memoryCeiling,
      observer,
      output,
      pushes,
      replies,
      reply,
      requests,
      table,
      tracking,
    },
    new CallTimer(stats, observer, table),
  );
  const exec = new Exec({
    acl,
    admission,
    changes,
    clients,
    errors,
    gates,
    output,
    pushes,
    replies,
    reply,
    requests,
    router,
    stats,
    transactions,
  });
  const processor = new RequestProcessor({
    acl,
    admission,
    args,
    declared,
    errors,
    exec,
    gates,
    memoryCeiling,
    output,
    replies,
    reply,
    router,
    table,
    transactions,
  });
  const lookahead = new Lookahead(table, requests);
  const fastPath = new FastPath(
    {
      acl,
      changes,
      conditions,
      eviction,
      gates,
      lookahead,
      memory,
      observer,
      output,
      replies,
      router,
      table,
    },
    runner,
  );
  const shortTransactions = new ShortTransactions({
    exec,
    fastPath,
    lookahead,
    memory,
    output,
    replies,
    reply,
    router,
    table,
    transactions,
  });
  const dispatcher = new Dispatcher(
    {
      blocking,
      errors,
      fastPath,
      frame,
      generations,
      logs,
      lookahead,
      memoryCeiling,
      output,
      processor,
      pushes,
      replies,
      requests,
      shortTransactions,
      stats,
      tracking,
      transactions,
    },
    runner,
  );
  const calls = new ScriptCalls(
    {
      acl,
      admission,
      args,
      keys: lower.base.keys,
      changes,
      conditions,
      config,
      dispatcher,
      gates,
      memory: requests.memory,
      observer,
      replies,
      reply,
      requests,
      router,
      scripting,
      stats,
      table,
    },
    runner.withTimer(new CallTimer(stats, observer, table)),
  );

  links.connect(clients, "dispatcher", dispatcher);
  links.connect(frame, "scripting", scripting);
  links.connect(blocking, "context", context);
  links.connect(blocking, "observer", observer);
  links.connect(scripting, "calls", calls);
  return { ...scripts, ...checks, ...observers, dispatcher };
}

function createScripts(lower: LowerLayers): Scripts {
  const { args, config, links, log, memory, rdb, replies, reply, requests } = lower.base;
  const { conditions, role, stats, status, table } = lower.base;
  const { clients, logs } = lower.connections;
  const { acl } = lower.access;
  const { changes, frame, pauses } = lower.writes;
  const { blockedClients } = lower.pubsub;

  const longScripts = new LongScripts({ blockedClients, config, frame, log, memory, pauses, role, status });
  const scripting = new NodeScripting({
    acl,
    args,
    blockedClients,
    changes,
    clients,
    conditions,
    config,
    frame,
    log,
    logs,
    longScripts,
    replies,
    reply,
    requests,
    stats,
    table,
  });
  const functions = new NodeFunctions(scripting, rdb);
  const declared = new DeclaredFlags({ args, functions, scripting, table });

  links.declare(scripting, "calls");
  return { longScripts, scripting, functions, declared };
}

/** @param runRequests runs the requests in a client's input */
function createChecks(
  lower: LowerLayers,
  { declared, scripting }: Scripts,
  runRequests: (client: ClientConnection) => void,
): Checks {
  const { args, conditions, config, databaseScope, gates, keys, links, memory, rdb, requests, table } =
    lower.base;
  const { status } = lower.base;
  const { clients, generations, logs, replyBarrier } = lower.connections;
  const { changes, eviction, memoryCeiling, feed, frame } = lower.writes;
  const { tracking } = lower.pubsub;

  const router = new Router(table, requests, args, declared, keys.pinned);
  const transactions = new NodeTransactions({
    args,
    conditions,
    config,
    declared,
    feed,
    gates,
    keys,
    logs,
    requests,
    router,
    table,
  });
  const restores = new SteppedRestores({ args, changes, keys, memory, rdb, runRequests });
  const trims = new TrimPlanner({ args, changes, keys, memory });
  const claims = claimIndexer({ args, keys, memory });
  const preparations = new Preparations({
    args,
    claims,
    frame,
    gates,
    router,
    scripting,
    status,
    table,
    trims,
  });
  const faults = new RequestFaults({ gates, memory, router, table });
  const admission = new Admission({
    args,
    keys,
    clients,
    conditions,
    config,
    databaseScope,
    eviction,
    faults,
    generations,
    memory,
    memoryCeiling,
    preparations,
    replyBarrier,
    restores,
    router,
    scripting,
    table,
    tracking,
    transactions,
  });

  links.declare(router, "authority", "linkedKeys");
  links.declare(
    admission,
    "replicas",
    "snapshots",
    "redirects",
    "keysInFlight",
    "slotsInDoubt",
    "address",
    "settings",
    "subscribers",
  );
  links.declare(preparations, "slotFlushes");
  return { router, transactions, restores, preparations, faults, admission };
}

function createObservers(lower: LowerLayers): Observers {
  const { args, config, keys, latencyMonitor, links, memory, rdb, replies, requests, table } = lower.base;
  const { clients } = lower.connections;
  const { changes } = lower.writes;
  const { pushes } = lower.pubsub;

  const context = new RequestContext({ changes, keys, memory, rdb, replies, requests });
  const commandLogs = createCommandLogs();
  const observer = new CommandObserver({
    args,
    clients,
    commandLogs,
    config,
    context,
    latencyMonitor,
    pushes,
    table,
  });
  const hotKeys = new NodeHotKeys({ args, keys: lower.base.keys, memory, observer, table });

  links.declare(context, "server");
  return { context, commandLogs, observer, hotKeys };
}
