// Tests that text supplied by clients, replicas and scripts cannot inject lines or fields into INFO or the
// log.
import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Field, renderFields } from "../../../../src/resp/info-fields.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { freePort } from "../../../support/ports.ts";

const scope = fileScope();

test("REPLCONF accepts only valid ports and addresses", () => {
  const node = bareNode(scope);
  const [peer, replica] = [new Peer(node), new Peer(node)];
  replica.must("PSYNC", "?", -1);
  for (const port of ["-5", "65536", "99999999999"])
    expect(replica.ask("REPLCONF", "listening-port", port)).toBe(
      "-ERR value is out of range, value must between 0 and 65535\r\n",
    );
  for (const port of ["", "x", "1.5", "99999999999999999999"])
    expect(replica.ask("REPLCONF", "listening-port", port)).toStartWith("-ERR value is not an integer");
  for (const address of ["a\nb", "a\r\nrole:slave", "1.2.3.4,port=1", "a b", "a\0", "\xff", "a=b"])
    expect(replica.ask("REPLCONF", "ip-address", Buffer.from(address, "latin1"))).toStartWith(
      "-ERR REPLCONF ip-address provided by replica instance is not a valid address",
    );
  expect(replica.ask("REPLCONF", "ip-address", "x".repeat(256))).toContain("is too long: 256 bytes");
  const line = (): string | undefined => /^slave0:.*/m.exec(peer.ask("INFO", "replication"))?.[0];
  expect(line()).toStartWith("slave0:ip=127.0.0.1,port=0,");
  for (const [address, port] of [
    ["10.0.0.9", 0],
    ["::1", 65535],
    ["fe80::1%eth0", 7001],
    ["node-1.example.org", 1],
  ] as const) {
    expect(replica.ask("REPLCONF", "ip-address", address, "listening-port", port)).toBe("+OK\r\n");
    expect(line()).toStartWith(`slave0:ip=${address},port=${port},`);
  }
});

test("INFO replaces line breaks in a value", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  expect(peer.ask("REPLICAOF", "host\r\nrole:master", 1)).toBe("+OK\r\n");
  const info = peer.ask("INFO", "replication");
  expect(info.match(/^role:/gm)).toEqual(["role:"]);
  expect(info).toContain("master_host:host  role:master\r\n");
});

// Each expected error code is the one that redis-server 7.0.15 shows in INFO errorstats. Each character of
// these strings stands for one byte.
test.each([
  ["x\r\nrole:slave\r\ny no", "x"],
  ["a#b:c d", "a_b_c"],
  ["nospace", "ERR"],
  [`${"a".repeat(30)} x`, "a".repeat(30)],
  [`${"a".repeat(31)} x`, "ERR"],
  ["\xc3\xa9 UTF-8", "\xc3\xa9"],
  ["\xff binary", "\xff"],
])("the error %j is counted as %j", (text, code) => {
  const peer = new Peer(bareNode(scope));
  expect(peer.ask("EVAL", "return {err=ARGV[1]}", 0, Buffer.from(text, "latin1"))).toStartWith("-");
  const section = `# Errorstats\r\nerrorstat_${code}:count=1\r\n`;
  expect(peer.ask("INFO", "errorstats")).toBe(`$${section.length}\r\n${section}\r\n`);
});

test("an error that a script raises cannot add a line to INFO either", () => {
  const peer = new Peer(bareNode(scope));
  expect(peer.ask("EVAL", "error({err=ARGV[1]})", 0, "x\r\nrole:slave\r\ny no")).toStartWith("-x");
  expect(peer.ask("INFO", "errorstats")).toEndWith("# Errorstats\r\nerrorstat_x:count=1\r\n\r\n");
});

test("no field name, value or attribute can add a line or an attribute", () => {
  const fields: Field[] = [
    ["a#b:c\r\nd", "e\r\nf:g"],
    ["master0", { name: "x,status=odown\n", slaves: 1 }],
  ];
  expect(renderFields(fields)).toBe("a_b_c__d:e  f:g\r\nmaster0:name=x_status=odown ,slaves=1\r\n");
});

test("INFO returns the bytes of the master's host", () => {
  const peer = new Peer(bareNode(scope));
  peer.must("REPLICAOF", Buffer.from("é€"), 1);
  expect(peer.ask("INFO", "replication")).toContain("master_host:\xc3\xa9\xe2\x82\xac\r\n");
});

test("an exception in a scrape gives HTTP 500, and the node keeps serving", async () => {
  const node = bareNode(scope);
  const port = await freePort();
  await node.layers.introspection.metrics.move(["127.0.0.1"], port);
  const url = `http://127.0.0.1:${port}/metrics`;
  const broken = spyOn(node.layers.base.stats, "rate").mockImplementation(() => {
    throw new Error("injected");
  });
  expect((await fetch(url)).status).toBe(500);
  broken.mockRestore();
  expect((await fetch(url)).status).toBe(200);
  expect(new Peer(node).ask("PING")).toBe("+PONG\r\n");
  expect(readFileSync(join(node.directory, "node.log"), "utf8")).toContain(
    "Cannot collect metrics: injected",
  );
});

test("the log does not double-encode UTF-8, and escapes line separators and text direction controls", () => {
  const node = bareNode(scope, { "enable-debug-command": "yes" });
  const peer = new Peer(node);
  const text = Buffer.from("é€\u2028\u202e\u009b\n");
  peer.must("DEBUG", "LOG", text);
  new Peer(node).must("PSYNC", Buffer.from("é€"), 5);
  peer.must("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, text);
  const log = readFileSync(join(node.directory, "node.log"), "utf8");
  expect(log).toContain("Replication ID mismatch (the replica asked for é€, this server has");
  expect(log).toContain("# DEBUG LOG: é€\\u2028\\u202e\\u009b\\x0a\n");
  expect(log).toContain("# é€\\u2028\\u202e\\u009b\\x0a\n");
});

test("the log escapes line breaks and terminal control characters in quoted text", () => {
  const node = bareNode(scope);
  const replica = new Peer(node);
  replica.must("PSYNC", `id\r\n1:M forged \x1b[2J`, 5);
  const log = readFileSync(join(node.directory, "node.log"), "utf8");
  expect(log).toContain("id\\x0d\\x0a1:M forged \\x1b[2J");
  for (const line of log.trimEnd().split("\n"))
    expect(line).toMatch(/^\d+:[MS] \d\d \w{3} \d{4} [\d:.]+ [*#.-] /);
});

test("REPLCONF ACK ignores offsets that are invalid or beyond the end of the stream", () => {
  const node = bareNode(scope);
  const [peer, replica] = [new Peer(node), new Peer(node)];
  replica.must("PSYNC", "?", -1);
  for (const offset of ["-5", "999999999", "9007199254740993", "99999999999999999999", "x"])
    expect(replica.ask("REPLCONF", "ACK", offset)).not.toContain("-ERR");
  peer.must("SET", "a", "b");
  peer.must("WAIT", 1, 0);
  expect(peer.takeOutput()).toBe("");
  expect(node.replication.master.replicas[0]?.ackOffset).toBe(0);
});
