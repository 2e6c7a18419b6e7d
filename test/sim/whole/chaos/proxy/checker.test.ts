// Each rule of the proxy's checker must report a wrong history, and accept the nearest legal one.
import { expect, test } from "bun:test";
import { checkProxy, type ProxyResult } from "./checker.ts";
import { type Operation, ProxyHistory, type Subscription } from "./history.ts";

type Facts = Partial<ProxyHistory & ProxyResult>;

/** Returns the names of the violated rules. Operation n is sent at n seconds, and is acknowledged by default. */
function violations(operations: readonly Partial<Operation>[], facts: Facts = {}): string[] {
  const history = { ...new ProxyHistory(true), ...facts };
  for (const [index, operation] of operations.entries()) {
    const id = index + 1;
    const times = { fromMs: id * 1000, toMs: id * 1000 + 1 };
    history.operations.push({ id, connection: 1, name: "", outcome: "acknowledged", ...times, ...operation });
  }
  const result = { journal: [], queue: [], isDurable: true, wasInterrupted: false, ...facts };
  return checkProxy(history, result).map((problem) => problem.split(":")[0]!);
}

const around = (atMs: number) => [{ fromMs: atMs - 100, toMs: atMs + 100 }];
const appendAt = (result: number) => ({ appends: 1, result });
const failure = (error: string) => ({ outcome: "unknown", error }) as const;
const UNANSWERED = { appends: 1, outcome: "unknown" } as const;
const PUBLISH = { publishes: true };

function receiving(ids: readonly number[], fields: Partial<Subscription> = {}): Facts {
  const messages = ids.map((id) => ({ id, atMs: id * 1000 + 1 }));
  return {
    subscriptions: [{ connection: 2, fromMs: 0, toMs: 2002, isUnsubscribed: false, messages, ...fields }],
  };
}

test("writes run at most once, and in the order of their connection", () => {
  expect(violations([UNANSWERED], { journal: [1, 1] })).toEqual(["repeated write"]);
  expect(violations([{ appends: 1, outcome: "rejected" }], { journal: [1] })).toEqual(["invented write"]);
  expect(violations([UNANSWERED, UNANSWERED], { journal: [2, 1] })).toEqual(["reordered write"]);
  expect(violations([UNANSWERED, { ...UNANSWERED, connection: 2 }], { journal: [2, 1] })).toEqual([]);
  expect(violations([appendAt(2), appendAt(1)], { journal: [1, 2] })).toEqual(["wrong reply"]);
});

test("a transaction runs whole, and not after a conflict", () => {
  const operations = [{ ...UNANSWERED, appends: 2 }, UNANSWERED];
  expect(violations(operations, { journal: [1, 1, 2] })).toEqual([]);
  expect(violations(operations, { journal: [1, 2] })).toEqual(["partial transaction"]);
  expect(violations(operations, { journal: [1, 2, 1] })).toEqual(["partial transaction"]);
  const watching = (watchedLength: number) => [appendAt(1), { ...appendAt(2), watchedLength }];
  expect(violations(watching(0), { journal: [1, 2] })).toEqual(["missed conflict"]);
  expect(violations(watching(1), { journal: [1, 2] })).toEqual([]);
});

test("only an asynchronous takeover between two writes lets them share a position", () => {
  const withTakeover = (atMs: number, isDurable: boolean) =>
    violations([appendAt(1), appendAt(1)], { journal: [2], takeovers: around(atMs), isDurable });
  expect(withTakeover(1500, false)).toEqual([]);
  expect(withTakeover(1500, true)).toEqual(["lost write"]);
  expect(withTakeover(500, false)).toEqual(["lost write"]);
  expect(withTakeover(2500, false)).toEqual(["lost write"]);
});

test("no fault excuses NOSCRIPT, or a cluster's error on a pinned database", () => {
  const pinned = { disturbances: around(1000) };
  const sharded = { ...pinned, isPinned: false };
  for (const facts of [pinned, sharded])
    expect(violations([failure("-NOSCRIPT")], facts)).toEqual(["forgotten script"]);
  for (const error of ["-MOVED 1 a:1", "-TRYAGAIN", "-CLUSTERDOWN", "-ERR shard a:1: timeout"]) {
    expect(violations([failure(error)], pinned)).toEqual(["leaked error"]);
    expect(violations([failure(error)], sharded)).toEqual([]);
  }
  expect(violations([failure("-MOVED 1 a:1")], { isPinned: false })).toEqual(["leaked error"]);
  expect(violations([failure("-OOM command not allowed")])).toEqual([]);
});

test("a restart of the owner excuses the close of an earlier subscriber until the proxy's next PING", () => {
  const closedAt = (atMs: number, fromMs: number, connection = 2) =>
    violations([], {
      ...receiving([], { fromMs, toMs: atMs }),
      takeovers: around(1000),
      closes: [{ connection, atMs }],
    });
  expect(closedAt(3000, 0)).toEqual([]);
  expect(closedAt(4000, 0)).toEqual(["needless close"]);
  expect(closedAt(3000, 1500)).toEqual(["needless close"]);
  expect(closedAt(3000, 0, 1)).toEqual(["needless close"]);
});

test("only a power loss excuses the later close of a client whose request got no reply", () => {
  const closedAfter = (operation: Partial<Operation>, facts: Facts) =>
    violations([{ toMs: 3500, ...operation }], {
      ...facts,
      disturbances: around(1000),
      closes: [{ connection: 1, atMs: 3500 }],
    });
  const powerLosses = around(1100);
  expect(closedAfter(UNANSWERED, { powerLosses })).toEqual([]);
  expect(closedAfter(UNANSWERED, { powerLosses: around(500) })).toEqual(["needless close"]);
  expect(closedAfter(UNANSWERED, { takeovers: around(1100) })).toEqual(["needless close"]);
  expect(closedAfter({ ...UNANSWERED, connection: 2 }, { powerLosses })).toEqual(["needless close"]);
  expect(closedAfter({ outcome: "acknowledged" }, { powerLosses })).toEqual(["needless close"]);
});

test("a slow peer excuses only the close of a client that was subscribed during a move", () => {
  const closedAt = (atMs: number, fields: Partial<Subscription> = {}) =>
    violations([], {
      ...receiving([], fields),
      movesWithSlowPeer: around(1000),
      closes: [{ connection: 2, atMs }],
    });
  expect(closedAt(1400)).toEqual([]);
  expect(closedAt(2000)).toEqual(["needless close"]);
  for (const fields of [{ fromMs: 1300 }, { isUnsubscribed: true }, { connection: 1 }])
    expect(closedAt(1400, fields)).toEqual(["needless close"]);
});

test("an element is popped once", () => {
  const [push, pop] = [{ queue: "push" }, { queue: "pop", result: 1 }] as const;
  expect(violations([push, pop])).toEqual([]);
  expect(violations([push, pop], { queue: [1] })).toEqual(["surplus element"]);
  expect(violations([push, { queue: "pop", outcome: "unknown" }])).toEqual([]);
  expect(violations([push, push, { queue: "pop", outcome: "unknown" }])).toEqual(["lost element"]);
});

test.each<[string, Partial<Operation>, Facts]>([
  ["dropped request", { ...UNANSWERED, isAbandoned: true }, {}],
  ["needless close", {}, { closes: [{ connection: 1, atMs: 1000 }] }],
  ["late reply", { toMs: 5000 }, {}],
  ["stalled subscription", PUBLISH, receiving([])],
])("only a fault at the same time excuses a %s", (name, operation, facts) => {
  expect(violations([operation], { ...facts, disturbances: around(1000) })).toEqual([]);
  for (const atMs of [500, 3000])
    expect(violations([operation], { ...facts, disturbances: around(atMs) })).toEqual([name]);
});

test("a subscriber gets each message once and in order until it is closed, also during a fault", () => {
  const check = (facts: Facts) => violations([PUBLISH, PUBLISH], { ...facts, disturbances: around(1000) });
  for (const ids of [[], [1], [1, 2]]) expect(check(receiving(ids))).toEqual([]);
  expect(check(receiving([1, 1]))).toEqual(["duplicate message"]);
  expect(check(receiving([2, 1]))).toEqual(["reordered message"]);
  expect(check(receiving([3]))).toEqual(["invented message"]);
  expect(check(receiving([2]))).toEqual(["message gap"]);
  expect(check(receiving([2], { fromMs: 1500 }))).toEqual([]);
  expect(check({ ...receiving([2]), splits: around(1000) })).toEqual([]);
  expect(check(receiving([1], { isUnsubscribed: true }))).toEqual(["message lost at UNSUBSCRIBE"]);
});

test("a subscriber of database 0 may miss messages on the bus, but not stay on a silent feed", () => {
  const messages = Array.from({ length: 20 }, () => PUBLISH);
  const check = (ids: number[], toMs: number) =>
    violations(messages, { ...receiving(ids, { toMs }), isPinned: false });
  expect(check([1], 21_000)).toEqual(["silent feed"]);
  expect(check([1], 5000)).toEqual([]);
  expect(check([1, 6, 11, 16], 21_000)).toEqual([]);
});

test("a subscriber of database 0 is closed if it misses a message that every node has delivered", () => {
  const check = (ids: number[], toMs: number, second = {}) =>
    violations(
      [
        { ...PUBLISH, round: 0 },
        { ...PUBLISH, round: 0, ...second },
      ],
      { ...receiving(ids, { toMs }), isPinned: false },
    );
  expect(check([], 9000)).toEqual(["message gap"]);
  expect(check([2], 9000)).toEqual([]);
  expect(check([], 7000)).toEqual([]);
  expect(check([], 9000, { outcome: "unknown" })).toEqual([]);
});

test("only an earlier asynchronous takeover excuses a partial answer", () => {
  const check = (missingCount: number, atMs: number, isDurable: boolean) =>
    violations([], {
      surveys: [{ name: "SCAN", missingCount, fromMs: 1000, toMs: 2000 }],
      takeovers: around(atMs),
      isDurable,
    });
  expect(check(0, 1500, true)).toEqual([]);
  expect(check(1, 1500, true)).toEqual(["partial answer"]);
  expect(check(1, 1500, false)).toEqual([]);
  expect(check(1, 2500, false)).toEqual(["partial answer"]);
});
