// The checker must notice a broken reply barrier. Each test replaces one method of a running node, so that the node
// forgets one kind of dependency.
import { expect, spyOn, test } from "bun:test";
import { READ_ONLY, STATE_GENERATION } from "../../../../assembly/abi.ts";
import { ClientOutput, ReplyQueue } from "../../../../src/server/connections/reply-barrier.ts";
import { CallTimer } from "../../../../src/server/execution/call-timer.ts";
import { CommandRunner } from "../../../../src/server/execution/command-runner.ts";
import { DirectCalls } from "../../../../src/server/execution/scripting/direct-calls.ts";
import type { Node } from "../../../../src/server/node.ts";
import { MasterStream } from "../../../../src/server/replication/master-stream.ts";
import { ReplicaLink } from "../../../../src/server/replication/replica-link.ts";
import { ActiveExpiry } from "../../../../src/server/writes/active-expiry.ts";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { prepareRounds } from "./cases-run.ts";
import { CASES } from "./cases.ts";
import type { Observer } from "./observers.ts";
import { Round } from "./round.ts";
import { type Deployment, Leak, REPLICA_DEPLOYMENTS, startTestbed, type Testbed } from "./testbed.ts";
import { runVersions } from "./versions.ts";

type Method = (...args: never[]) => unknown;

/** Replaces a method by `wrapper`, which may call the original. */
function wrap<Name extends string, Target extends Record<Name, Method>>(
  target: Target,
  name: Name,
  wrapper: (callOriginal: () => unknown, ...args: Parameters<Target[Name]>) => unknown,
): Disposable {
  const original: Method = target[name];
  return spyOn(target as Record<string, Method>, name as string).mockImplementation(function (
    this: Target,
    ...args
  ) {
    return wrapper(() => original.apply(this, args), ...(args as Parameters<Target[Name]>));
  });
}

/** Runs `work` while the engine records no write. */
function unrecorded({ memory }: Node, work: () => unknown): unknown {
  const generation = memory.getU32(STATE_GENERATION);
  memory.setU32(STATE_GENERATION, 0);
  const result = work();
  memory.setU32(STATE_GENERATION, generation);
  return result;
}

const isRunning = (node: Node, command: string): boolean =>
  node.layers.base.args.text(0).toUpperCase() === command;

/** The command no longer waits for all earlier writes. */
const revealingNothing = (command: string) => (node: Node) =>
  wrap(node.layers.connections.generations, "revealAll", (call) => isRunning(node, command) || call());

/**
 * The engine records only the series that TS.ADD names. A request that arrives in pieces skips the fast path, and `join`
 * precedes the engine's call on both paths.
 */
function ignoreLinkedKeys({ memory, keys, layers: { base } }: Node): Disposable {
  const stack = new DisposableStack();
  let generation = 0;
  stack.use(
    wrap(CallTimer.prototype, "join", (call, id) => {
      call();
      if (base.table.rows[id]!.command.name !== "ts.add") return;
      generation ||= memory.getU32(STATE_GENERATION);
      memory.setU32(STATE_GENERATION, 0);
    }),
  );
  stack.use(
    wrap(CommandRunner.prototype, "complete", (call) => {
      if (generation !== 0) {
        memory.setU32(STATE_GENERATION, generation);
        generation = 0;
        keys.has(base.args.bytes(1)); // a lookup outside a read counts as a write
      }
      call();
    }),
  );
  return stack;
}

/** Output to a client whose request is not running depends on no write. */
const sendPushesAtOnce = ({ layers }: Node): Disposable => {
  const { generations } = layers.connections;
  const stack = new DisposableStack();
  let running: unknown;
  stack.use(wrap(generations, "beginBatch", (call, output) => ((running = output), call())));
  stack.use(wrap(generations, "revealedBy", (call, output) => (output === running ? call() : 0)));
  return stack;
};

interface Breakage {
  readonly name: string;
  /** The name of a case that must expose it. */
  readonly exposedBy: string;
  readonly observer?: Observer;
  /** Default: a single server. */
  readonly deployment?: Deployment;
  readonly apply: (node: Node) => Disposable;
}

const BREAKAGES: readonly Breakage[] = [
  {
    name: "a script's direct calls count as reads",
    exposedBy: "a script with undeclared keys",
    apply: () =>
      wrap(DirectCalls.prototype, "learn", (call) => {
        using _ = spyOn(CommandRunner.prototype, "writeKindOf").mockReturnValue(READ_ONLY);
        call();
      }),
  },
  {
    name: "a script's reply ignores the keys that it has read",
    exposedBy: "an overwritten string",
    apply: ({ memory }) =>
      wrap(DirectCalls.prototype, "close", (call) => {
        memory.wasm.beginRevealing();
        return call();
      }),
  },
  {
    name: "a suspended script's write counts as logged",
    exposedBy: "a script that is suspended after a write",
    apply: ({ layers }) => {
      layers.connections.generations.frame = { hasUnloggedWrites: false };
      return new DisposableStack();
    },
  },
  {
    name: "a suspended script's notifications do not wait for its end",
    exposedBy: "a script that is suspended after a write",
    observer: "a subscriber of keyspace notifications",
    apply: ({ layers }) => wrap(layers.connections.replyBarrier, "awaitUnit", () => {}),
  },
  ...["active expiry", "active expiry of a field"].map((exposedBy) => ({
    name: `${exposedBy} is not recorded`,
    exposedBy,
    apply: (node: Node) => wrap(ActiveExpiry.prototype, "step", (call) => unrecorded(node, call)),
  })),
  {
    name: "eviction is not recorded",
    exposedBy: "eviction",
    apply: (node) => wrap(node.keys.reclaim, "evict", (call) => unrecorded(node, call)),
  },
  { name: "SCAN waits for no write", exposedBy: "a new key in a scan", apply: revealingNothing("SCAN") },
  {
    name: "FT.SEARCH waits for no write",
    exposedBy: "a document that leaves a search",
    apply: revealingNothing("FT.SEARCH"),
  },
  { name: "an aborted EXEC waits for no write", exposedBy: "a watched key", apply: revealingNothing("EXEC") },
  {
    name: "a write to a linked key is not recorded",
    exposedBy: "the destination of a compaction rule",
    apply: ignoreLinkedKeys,
  },
  {
    name: "FUNCTION LOAD changes no later read",
    exposedBy: "a replaced function",
    apply: ({ layers: { connections } }) =>
      wrap(connections.generations, "changeAll", () => connections.generations.revealAll()),
  },
  {
    name: "invalidations wait for no write",
    exposedBy: "an overwritten string",
    observer: "a tracking client",
    apply: sendPushesAtOnce,
  },
  { name: "a served client waits for no write", exposedBy: "a stream entry", apply: sendPushesAtOnce },
  ...REPLICA_DEPLOYMENTS.map((deployment) => ({
    name: `${deployment} does not record its master's writes`,
    exposedBy: "an overwritten string",
    deployment,
    apply: (node: Node) => {
      const stack = new DisposableStack();
      stack.use(wrap(MasterStream.prototype, "read", (call) => unrecorded(node, call)));
      stack.use(wrap(MasterStream.prototype, "apply", (call) => unrecorded(node, call)));
      return stack;
    },
  })),
  ...(["a subscriber", "a subscriber of keyspace notifications", "a tracking client"] as const).map(
    (observer) => ({
      name: `a replica's output to ${observer} waits for no write`,
      exposedBy: observer === "a subscriber" ? "a transaction that publishes" : "an overwritten string",
      observer,
      deployment: "a standalone replica" as const,
      apply: sendPushesAtOnce,
    }),
  ),
];

/** Returns what ends a simulation in which `check` runs on a broken node. */
function failureOf(
  deployment: Deployment,
  apply: Breakage["apply"],
  check: (bed: Testbed) => Promise<void>,
): unknown {
  using stack = new DisposableStack();
  try {
    simulate(pickSeed(), async (sim) => {
      const bed = await startTestbed(sim, deployment);
      stack.use(apply(bed.reader.node!));
      await check(bed);
    });
    return undefined;
  } catch (error) {
    return (error as Error).cause instanceof Leak ? (error as Error).cause : error;
  }
}

for (const { name, exposedBy, observer, deployment = "a single server", apply } of BREAKAGES)
  test(`the checker finds a leak if ${name}`, () => {
    const cases = [{ ...CASES.find((each) => each.name === exposedBy)!, isUnwrapped: true }];
    const failure = failureOf(deployment, apply, async (bed) => {
      await prepareRounds(bed, bed.inSync);
      await new Round(bed, 1, cases, observer === undefined ? [] : [observer], {}).run();
    });
    expect(failure).toBeInstanceOf(Leak);
  });

test("the checker finds a leak if replies do not wait for the replica", () => {
  const apply: Breakage["apply"] = ({ layers }) =>
    wrap(layers.connections.replyBarrier.acks, "passes", () => true);
  const failure = failureOf("a cluster with cluster-write-acks 1", apply, async (bed) => {
    await runVersions(bed, {});
  });
  expect(failure).toBeInstanceOf(Leak);
});

test("the checker finds a leak if a replica's replies do not wait for its disk", () => {
  const apply: Breakage["apply"] = ({ layers }) =>
    wrap(layers.connections.generations, "revealedBy", () => 0);
  expect(
    failureOf("a replica in a cluster", apply, (bed) => runVersions(bed, {}, [0.02, 20])),
  ).toBeInstanceOf(Leak);
});

test("the checker finds a leak if a master's stream does not wait for its disk", () => {
  const apply = (): Disposable =>
    wrap(ReplicaLink.prototype, "pump", (call) => {
      using _ = spyOn(ReplyQueue.prototype, "passes").mockReturnValue(true);
      return call();
    });
  const failure = failureOf("a standalone replica", apply, (bed) => runVersions(bed, {}, [20, 0.02]));
  expect(failure).toBeInstanceOf(Leak);
});

test("the checker notices if a reply overtakes an earlier one on its connection", () => {
  const apply = (): Disposable =>
    wrap(ClientOutput.prototype, "take", (call, outlet) => {
      outlet.generation = 0;
      return call();
    });
  const failure = failureOf("a single server", apply, (bed) => runVersions(bed, {}));
  // If the first such reply is the ECHO of a version, it is also a leak.
  expect(String(failure)).toMatch(/is out of order|has not synced/);
});
