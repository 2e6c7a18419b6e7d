// Tests `sentinel-signed-hellos`: which hellos a sentinel accepts, what it publishes, and when it warns.
import { expect, test } from "bun:test";
import { readLine } from "../../../src/sentinel/configuration.ts";
import { sendHello } from "../../../src/sentinel/connections.ts";
import { handleHello } from "../../../src/sentinel/hello.ts";
import { SentinelMachine } from "../../../src/sentinel/machine.ts";
import { resetMaster } from "../../../src/sentinel/masters.ts";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { passwordWarnings } from "../../../src/sentinel/signing-password.ts";
import { SignedHellos } from "../../../src/sentinel/signed-hellos.ts";
import { SentinelState } from "../../../src/sentinel/state.ts";
import { helloSigner } from "../../../src/server/sentinel/signer.ts";

const START_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;

interface Options {
  readonly signs?: boolean;
  readonly requirepass?: string;
  readonly lines?: readonly string[];
  readonly clockMs?: number;
}

class TestSentinel {
  clockMs: number;
  readonly state: SentinelState;
  readonly log: string[] = [];
  readonly #machine: SentinelMachine;

  constructor(
    digit: string,
    { signs = true, requirepass = "secret", lines = [], clockMs = START_MS }: Options = {},
  ) {
    this.clockMs = clockMs;
    const environment = { port: 26_379, password: requirepass, isExecutable: () => true };
    const signed = new SignedHellos({ ...helloSigner, nowUs: () => this.clockMs * 1000 }, signs);
    this.state = new SentinelState(digit.repeat(40), environment, new ScriptQueue(), signed);
    for (const line of [`announce-ip 10.0.1.${digit}`, "monitor m 10.0.0.1 6379 1", ...lines])
      expect(readLine(this.state, line.split(" "), START_MS)).toBeUndefined();
    this.#machine = new SentinelMachine(this.state, () => 0.5, START_MS);
    this.#machine.step({ type: "tick" }, START_MS);
  }

  get master() {
    return this.state.masters.get("m")!;
  }

  get peers(): string[] {
    return Array.from(this.master.sentinels.values(), ({ address }) => address.host);
  }

  publish(): string[] {
    const { effects } = this.#machine.runRequest((step) => sendHello(step, this.master), START_MS);
    return effects.flatMap((effect) => (effect.type === "send" ? [effect.request[2]!] : []));
  }

  receive(...messages: readonly string[]): this {
    for (const message of messages)
      for (const effect of this.#machine.runRequest((step) => handleHello(step, message), START_MS).effects)
        if (effect.type === "log") this.log.push(effect.text);
    return this;
  }

  reset(): void {
    this.#machine.runRequest((step) => resetMaster(step, this.master), START_MS);
  }
}

const authPass = (password: string): string[] => [`auth-pass m ${password}`];

test.each<[string, Options, Options, boolean]>([
  ["the same requirepass", {}, {}, true],
  ["the same requirepass and their own auth-pass", { lines: authPass("a") }, { lines: authPass("b") }, true],
  [
    "the same sentinel-pass",
    { lines: ["sentinel-pass p"] },
    { requirepass: "b", lines: ["sentinel-pass p"] },
    true,
  ],
  [
    "only the same auth-pass",
    { requirepass: "", lines: authPass("a") },
    { requirepass: "", lines: authPass("a") },
    true,
  ],
  ["no password", { requirepass: "" }, { requirepass: "" }, true],
  ["a receiver that accepts plain hellos", {}, { signs: false }, true],
  ["a sender that accepts plain hellos", { signs: false }, {}, true],
  ["a sender without a password", { requirepass: "" }, {}, false],
  ["another requirepass", { requirepass: "other" }, {}, false],
  [
    "a sender that knows only auth-pass",
    { requirepass: "", lines: authPass("a") },
    { lines: authPass("a") },
    false,
  ],
  ["a clock that is 60 seconds behind", { clockMs: START_MS - 60_000 }, {}, true],
  ["a clock that is 61 seconds behind", { clockMs: START_MS - 61_000 }, {}, false],
])("discovery with %s", (_, from, to, isFound) => {
  const messages = new TestSentinel("1", from).publish();
  const receiver = new TestSentinel("2", to).receive(...messages, ...messages);
  expect(receiver.peers).toEqual(isFound ? ["10.0.1.1"] : []);
  expect(receiver.log.length > 0).toBe(!isFound);
  expect(messages.join()).not.toContain("secret");
});

test("a signed hello with any changed field is ignored, and the warnings are limited", () => {
  const [signed, plain] = new TestSentinel("1").publish();
  const receiver = new TestSentinel("2", { lines: ["monitor n 10.0.0.2 6379 1"] });
  const changes = [
    "10.0.0.9",
    "1",
    "f".repeat(40),
    "9",
    "n",
    "10.0.0.9",
    "1",
    "9",
    `${START_MS}999`,
    "0".repeat(64),
  ];
  for (const [i, value] of changes.entries()) receiver.receive(signed!.split(",").with(i, value).join());
  receiver.receive(plain!, plain!, `${signed},`, signed!.slice(0, -1));
  expect([...receiver.state.instances()].map(({ kind }) => kind)).toEqual(["master", "master"]);
  expect(receiver.state.currentEpoch).toBe(0);
  expect(receiver.log).toEqual([
    expect.stringContaining("signature is wrong"),
    expect.stringContaining("not signed"),
  ]);
  expect(receiver.receive(signed!).peers).toEqual(["10.0.1.1"]);
});

test("a replay restores neither a former address nor a forgotten sentinel", () => {
  const [sender, receiver] = [new TestSentinel("1"), new TestSentinel("2")];
  const first = sender.publish();
  sender.state.settings.announceIp = "10.0.2.1";
  const second = sender.publish();
  expect(receiver.receive(...first, ...second, ...first).peers).toEqual(["10.0.2.1"]);
  receiver.reset();
  expect(receiver.receive(...first, ...second).peers).toEqual([]);
  expect(new TestSentinel("2", { clockMs: START_MS + HOUR_MS }).receive(...second).peers).toEqual([]);
});

test("a known sentinel announces failovers with a wrong clock, and after a restart with the right one", () => {
  const receiver = new TestSentinel("2");
  const sender = new TestSentinel("1");
  const announce = (from: TestSentinel, epoch: number): number => {
    from.master.configEpoch = epoch;
    return receiver.receive(...from.publish()).master.configEpoch;
  };
  expect(announce(sender, 1)).toBe(1);
  sender.clockMs -= HOUR_MS;
  expect(announce(sender, 2)).toBe(2);
  sender.clockMs += 2 * HOUR_MS;
  expect(announce(sender, 3)).toBe(3);
  expect(announce(new TestSentinel("1"), 4)).toBe(4);
});

test.each<[Options, string | undefined]>([
  [{}, undefined],
  [{ signs: false, requirepass: "" }, undefined],
  [{ signs: false }, "sentinel-signed-hellos no"],
  [{ signs: false, requirepass: "", lines: authPass("a") }, "sentinel-signed-hellos no"],
  [{ requirepass: "" }, undefined],
])("the warning at the start with %j", (options, text) => {
  const expected = text === undefined ? [] : [expect.stringContaining(text)];
  expect(passwordWarnings(new TestSentinel("1", options).state)).toEqual(expected);
});
