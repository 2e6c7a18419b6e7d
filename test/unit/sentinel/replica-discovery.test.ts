// Tests which of a master's replicas a sentinel with `auth-pass` adopts, and therefore logs in to.
import { expect, test } from "bun:test";
import { ReplyError } from "../../../src/resp/errors.ts";
import type { ReplyValue } from "../../../src/resp/reply-reader.ts";
import { readLine, writeLines } from "../../../src/sentinel/configuration.ts";
import { SentinelMachine } from "../../../src/sentinel/machine.ts";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { SentinelState } from "../../../src/sentinel/state.ts";

const START_MS = 1_800_000_000_000;
const [MASTER, REPLICA] = ["10.0.0.1", "10.0.0.2"];
const DENIED = new ReplyError("NOPERM this user has no permissions to run the 'client|list' command");

const listOf = (user: string): string => `id=7 addr=${REPLICA}:50000 flags=S user=${user} redir=-1\n`;
const lineOf = (ip: string, mark = ""): string =>
  `slave0:ip=${ip},port=6379,state=online,offset=0,lag=0${mark}`;
const infoOf = (ip = REPLICA): string => `role:master\r\nconnected_slaves:1\r\n${lineOf(ip)}\r\n`;
const markingInfoOf = (mark: string): string =>
  `role:master\r\nverifies_replicas:1\r\nconnected_slaves:1\r\n${lineOf(REPLICA, mark)}\r\n`;

/** Runs a sentinel for two seconds, beside a master with these replies to INFO and CLIENT LIST. */
function monitor(info: string, list: ReplyValue, lines: readonly string[] = [], users = ["default"]) {
  const environment = { port: 26_379, password: "", isExecutable: () => true };
  const state = new SentinelState("1".repeat(40), environment, new ScriptQueue());
  for (const line of [`monitor m ${MASTER} 6379 1`, "auth-pass m secret", ...lines])
    expect(readLine(state, line.split(" "), START_MS)).toBeUndefined();
  const machine = new SentinelMachine(state, () => 0.5, START_MS);
  const hosts = new Map<number, string>();
  const logins = new Set<string>();
  const log: string[] = [];
  for (let nowMs = START_MS; nowMs < START_MS + 2000; nowMs += 100) {
    const effects = [...machine.step({ type: "tick" }, nowMs)];
    for (const effect of effects) {
      if (effect.type === "connect") hosts.set(effect.channel, effect.ip);
      if (effect.type === "log") log.push(effect.text);
      if (effect.type !== "send") continue;
      const { channel, request } = effect;
      if (request[0] === "AUTH") logins.add(hosts.get(channel)!);
      if (hosts.get(channel) !== MASTER) continue;
      const replies: Record<string, ReplyValue> = { INFO: info, CLIENT: list, ACL: users };
      const value = replies[request[0]!] ?? "PONG";
      effects.push(...machine.step({ type: "replied", channel, value }, nowMs));
    }
  }
  return { state, logsIn: logins.has(REPLICA), log: log.join("\n") };
}

test.each<[string, string, ReplyValue]>([
  ["that is logged in as the sentinel's user", infoOf(), listOf("default")],
  ["that its master has verified", markingInfoOf(""), DENIED],
])("a sentinel logs in to a replica %s", (_, info, list) => {
  expect(monitor(info, list)).toMatchObject({ logsIn: true, log: "" });
});

const UNVERIFIED: [string, string, ReplyValue][] = [
  ["CLIENT LIST is denied", infoOf(), DENIED],
  ["CLIENT is renamed", infoOf(), new ReplyError("ERR unknown command 'CLIENT'")],
  ["the replica has another user", infoOf(), listOf("copier")],
  ["the master marks the replica", markingInfoOf(",unverified=1"), listOf("default")],
];

test.each(UNVERIFIED)("if %s, a sentinel ignores the replica and names the option", (_, info, list) => {
  const { logsIn, log } = monitor(info, list);
  expect(logsIn).toBe(false);
  expect(log).toContain("SENTINEL SET m verify-replicas no");
});

test.each(UNVERIFIED)("if %s, the operator can still ask for the replica", (_, info, list) => {
  expect(monitor(info, list, [`known-replica m ${REPLICA} 6379`])).toMatchObject({ logsIn: true, log: "" });
  const { state, logsIn } = monitor(info, list, ["verify-replicas m no"]);
  expect(logsIn).toBe(true);
  expect(writeLines(state)).toContainEqual(["verify-replicas", "m", "no"]);
});

// Redis prints an announced address as it is.
test.each(["verifies_replicas:1", "connected_slaves:0", "role:slave"])(
  "an address with the line %s changes no decision",
  (line) => {
    const info = infoOf(`${REPLICA},port=6379\r\n${line}\r\nrest:`);
    for (const list of [DENIED, listOf("copier"), ""]) {
      const { state, logsIn } = monitor(info, list);
      expect([logsIn, state.masters.get("m")!.reportedRole]).toEqual([false, "master"]);
    }
  },
);

test("protocol level 1 lists any replica as the default user after RESET, so it must have no other user", () => {
  const logsIn = (level: string, ...users: string[]): boolean =>
    monitor(`slotmesh_version:0\r\n${level}${infoOf()}`, listOf("default"), [], users).logsIn;
  expect(logsIn("", "default")).toBe(true);
  expect(logsIn("", "copier", "default")).toBe(false);
  expect(logsIn("slotmesh_protocol_level:2\r\n", "copier", "default")).toBe(true);
});

test("a temporary error of CLIENT LIST causes no warning", () => {
  expect(monitor(infoOf(), new ReplyError("BUSY a script"))).toMatchObject({ logsIn: false, log: "" });
});
