// Tests how a sentinel handles hello messages, with which sentinels announce themselves and their master. Any
// client can publish such a message. A sentinel must therefore ignore impossible values, and no input may
// corrupt its configuration file.
import { expect, test } from "bun:test";
import { readingOrder, readLine, writeLines } from "../../../src/sentinel/configuration.ts";
import { handleHello } from "../../../src/sentinel/hello.ts";
import { addReplica, pruneReplicas } from "../../../src/sentinel/masters.ts";
import { SentinelMachine } from "../../../src/sentinel/machine.ts";
import { viewOfMaster } from "../../../src/sentinel/requests.ts";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { SentinelState } from "../../../src/sentinel/state.ts";
import { seeded } from "../../support/random.ts";

const ID = "0".repeat(40);
const OTHER = "f".repeat(40);

function sentinel(): SentinelMachine {
  const environment = { port: 26_379, password: "", isExecutable: () => true };
  const state = new SentinelState(ID, environment, new ScriptQueue());
  expect(readLine(state, ["monitor", "m", "10.0.0.1", "6379", "1"], 0)).toBeUndefined();
  const machine = new SentinelMachine(state, () => 0.5, 0);
  machine.start(0);
  return machine;
}

test("a hello adds its sender as a known sentinel and announces a newer master", () => {
  const machine = sentinel();
  machine.runRequest((step) => handleHello(step, `10.0.0.2,26379,${OTHER},3,m,10.0.0.5,6380,3`), 0);
  const master = machine.state.masters.get("m")!;
  expect([...master.sentinels.keys()]).toEqual([OTHER]);
  expect([master.address.host, master.configEpoch, machine.state.currentEpoch]).toEqual(["10.0.0.5", 3, 3]);
});

test("at equal epochs the higher sentinel ID wins, but never with the previous master's address", () => {
  const machine = sentinel();
  const receiveHello = (address: string, epoch: number): string => {
    machine.runRequest(
      (step) => handleHello(step, `10.0.0.2,26379,${OTHER},3,m,${address},6379,${epoch}`),
      0,
    );
    return machine.state.masters.get("m")!.address.host;
  };
  expect(receiveHello("10.0.0.5", 3)).toBe("10.0.0.5");
  expect(receiveHello("10.0.0.1", 3)).toBe("10.0.0.5");
  expect(receiveHello("10.0.0.6", 3)).toBe("10.0.0.6");
  expect(receiveHello("10.0.0.5", 3)).toBe("10.0.0.5");
  expect(receiveHello("10.0.0.1", 4)).toBe("10.0.0.1");
});

test("a hostname in a hello is resolved before the master is compared", () => {
  const machine = sentinel();
  const { state } = machine;
  const master = state.masters.get("m")!;
  const hello = `10.0.0.2,26379,${OTHER},1,m,db.example,6379,1`;
  const receiveHello = () => machine.runRequest((step) => handleHello(step, hello), 0).effects;
  receiveHello();
  expect(master.configEpoch).toBe(0); // resolve-hostnames is off
  state.settings.resolvesHostnames = true;
  expect(receiveHello()).toContainEqual({ type: "resolve", host: "db.example" });
  expect(master.configEpoch).toBe(0);
  machine.step({ type: "resolved", host: "db.example", ip: "10.0.0.1" }, 0);
  const events = receiveHello().flatMap((effect) => (effect.type === "event" ? [effect.name] : []));
  expect(master.configEpoch).toBe(1);
  expect(events).not.toContain("+switch-master"); // the name resolves to the current master
  expect(master.replicas.size).toBe(0);
});

test("the rewritten configuration can be parsed again after any input", async () => {
  await seeded((random) => {
    const machine = sentinel();
    const words = [
      "",
      "0",
      "-1",
      "1e30",
      "99999999999999999999",
      "999999999999999",
      "NaN",
      "x",
      "1.5",
      " 1",
      "70000",
      "6379",
    ];
    const hosts = ["10.0.0.2", "", "a b", "db.example", "::1", "10.0.0.2\nsentinel myid x", '"'];
    const ids = [ID, OTHER, "abc", "", `${"a".repeat(39)} `, "e".repeat(40)];
    const names = ["m", "", "other", "M"];
    const number = (): string => random.pick(words);
    for (let i = 0; i < 3000; i++) {
      const hello = [random.pick(hosts), number(), random.pick(ids), number(), random.pick(names)];
      const text = [...hello, random.pick(hosts), number(), number()].join();
      machine.runRequest((step) => handleHello(step, text), i);
      const candidate = random.pick(ids);
      machine.runRequest((step) => viewOfMaster(step, "10.0.0.1", 6379, Number(number()), candidate), i);
      machine.step({ type: "saved" }, i);
    }
    const { state } = machine;
    expect(Number.isSafeInteger(state.currentEpoch + 1)).toBe(true);
    const again = new SentinelState(state.id, state.environment, new ScriptQueue());
    const lines = writeLines(state).toSorted((a, b) => readingOrder(a) - readingOrder(b));
    expect(lines.map((line) => readLine(again, line, 0)).filter(Boolean)).toEqual([]);
    expect(writeLines(again)).toEqual(writeLines(state));
  });
});

test("the number of known sentinels is limited to 128", () => {
  const machine = sentinel();
  for (let i = 1; i < 1000; i++) {
    const id = i.toString(16).padStart(40, "0");
    machine.runRequest(
      (step) => handleHello(step, `10.0.${i >> 8}.${i & 255},26379,${id},0,m,10.0.0.1,6379,0`),
      0,
    );
  }
  expect(machine.state.masters.get("m")!.sentinels.size).toBe(128);
});

test("resolved hostnames that no instance uses do not accumulate", () => {
  const { state } = sentinel();
  addReplica(state, state.masters.get("m")!, { host: "HOST0", port: 1 }, 0);
  for (let i = 0; i < 2000; i++) state.learnAddress(`host${i}`, "10.0.0.9");
  const ips = [0, 1, 1999].map((i) => state.ipOf({ host: `host${i}`, port: 1 }));
  expect(ips).toEqual(["10.0.0.9", "", "10.0.0.9"]);
});

test("above 1024 replicas, the oldest ones that are down are forgotten", () => {
  const machine = sentinel();
  const master = machine.state.masters.get("m")!;
  for (let port = 1; port <= 1026; port++)
    addReplica(machine.state, master, { host: "10.0.0.2", port }, 0)!.isDown = port > 1;
  machine.runRequest((step) => pruneReplicas(step, master), 0);
  expect([...master.replicas.keys()].slice(0, 2)).toEqual(["10.0.0.2:1", "10.0.0.2:4"]);
});
