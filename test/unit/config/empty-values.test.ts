// Tests empty directive values, which a configuration template produces for an unset variable.
import { expect, test } from "bun:test";
import { Config } from "../../../src/config/config.ts";
import { readState } from "../../../src/server/sentinel/role.ts";
import { failure, fromFile, refused, start } from "../../support/config/configuration.ts";

const valueOf = (config: Config, name: string): string | undefined => config.get([name]).get(name);

test.each([
  "appenddirname",
  "appendfilename",
  "client-output-buffer-limit",
  "proc-title-template",
  "replicaof",
  "slaveof",
  "unixsocketperm",
])("an empty %s at startup selects the default", (name) => {
  for (const config of [fromFile(`${name} ""`), start([`--${name}`, ""]), start([`--${name}=`])])
    expect(valueOf(config, name)).toBe(valueOf(new Config(), name)!);
});

test("an empty replicaof cancels an earlier one", () => {
  expect(fromFile("replicaof 127.0.0.1 7001", "--replicaof", "").value("replicaof")).toBeUndefined();
  expect(fromFile("replicaof 127.0.0.1 7001\nreplicaof").value("replicaof")).toBeUndefined();
});

test("a sentinel's announced address may be empty", () => {
  const config = fromFile('sentinel announce-ip ""\nsentinel announce-port ""', "--sentinel");
  expect(readState(config).settings).toMatchObject({ announceIp: "", announcePort: 0 });
});

test("CONFIG SET rejects an empty proc-title-template, as in Redis", () => {
  expect(refused(new Config(), ["proc-title-template", ""])[1]).toContain("template format is invalid");
});

test.each(['bind ""', "bind", "port 0"])("%p with a unix socket starts a standalone server", (line) => {
  expect(fromFile(`${line}\nunixsocket node.sock`).mode).toBe("standalone");
  expect(failure(() => fromFile(`${line}\nunixsocket node.sock\ncluster-enabled yes`))).toContain(
    "cluster mode requires a TCP port and a bind address",
  );
});
