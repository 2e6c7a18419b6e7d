// Tests when a sentinel marks a monitored server as `disconnected`. As in Redis, a server that refuses the
// subscription to the hello channel counts as disconnected.
import { expect, test } from "bun:test";
import { ReplyError } from "../../../src/resp/errors.ts";
import { readLine } from "../../../src/sentinel/configuration.ts";
import { isConnected } from "../../../src/sentinel/link.ts";
import { SentinelMachine } from "../../../src/sentinel/machine.ts";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { SentinelState } from "../../../src/sentinel/state.ts";

const START_MS = 100_000;

/**
 * Creates a sentinel and returns a function that runs one connection attempt to its master. The commands
 * named in `refused` get an error reply. The function returns true if the master then counts as connected.
 */
function sentinel(password: string): (...refused: readonly string[]) => boolean {
  const environment = { port: 26_379, password: "", isExecutable: () => true };
  const state = new SentinelState("0".repeat(40), environment, new ScriptQueue());
  readLine(state, ["monitor", "m", "10.0.0.1", "6379", "1"], START_MS);
  readLine(state, ["auth-pass", "m", password], START_MS);
  const machine = new SentinelMachine(state, () => 0.5, START_MS);
  let nowMs = START_MS;
  return (...refused) => {
    nowMs += state.timings.pingPeriod;
    for (const effect of machine.step({ type: "tick" }, nowMs)) {
      if (effect.type !== "send") continue;
      const value = refused.includes(effect.request[0]!) ? new ReplyError("ERR refused") : "OK";
      machine.step({ type: "replied", channel: effect.channel, value }, nowMs);
    }
    return isConnected(state.masters.get("m")!);
  };
}

test.each(["", "wrong"])(
  "with the password %p the master is disconnected until it accepts SUBSCRIBE",
  (password) => {
    const connect = sentinel(password);
    expect(connect("AUTH", "CLIENT", "SUBSCRIBE")).toBe(false);
    expect(connect("AUTH", "CLIENT", "SUBSCRIBE")).toBe(false);
    expect(connect()).toBe(true);
  },
);

test("an unneeded password or a disabled CLIENT command does not disconnect the master", () => {
  expect(sentinel("unneeded")("AUTH", "CLIENT")).toBe(true);
});
