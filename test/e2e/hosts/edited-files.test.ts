// The operator's latest change of a value wins at a restart of servers and hosts, whether by a command or in a file.
import { expect, test } from "bun:test";
import { appendFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { Client, type ConnectOptions } from "../../support/client.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { SETTLE_MS } from "../../support/hosts/host-group.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";
import { variants } from "../../support/repetitions.ts";

const scope = fileScope();
const CLI = slotmesh(TESTED_RUNTIME);

async function operate(port: number, ...args: string[]): Promise<void> {
  const { code, output } = await run([...CLI, ...args, "--port", String(port), "--yes"]);
  expect(code, output).toBe(0);
}

async function must(port: number, login: ConnectOptions, ...words: (string | number)[]): Promise<unknown> {
  const client = await Client.open(port, login);
  return await client.must(...words).finally(() => client.close());
}

test("servers keep their password, their AOF and their keys when the original files return with a comment", async () => {
  const first = await freePortRun(3);
  const ports = [first, first + 1, first + 2];
  const dirs = ports.map(() => tempDir(scope));
  const deploy = (extra: string): void => {
    for (const [i, dir] of dirs.entries())
      writeFileSync(`${dir}/redis.conf`, `port ${ports[i]}\ndir ${dir}\nsave ""\nwarm-up no\n${extra}`);
  };
  let children: Child[] = [];
  const restart = async (): Promise<void> => {
    await Promise.all(children.map((child) => child.stop()));
    children = dirs.map((dir) => spawn(scope, [...CLI, "server", `${dir}/redis.conf`]));
    await Promise.all(children.map((child) => child.waitForOutput(/Ready to accept/i, SETTLE_MS)));
  };
  deploy("");
  await restart();
  for (const [i, port] of ports.entries())
    await must(port, {}, "CLUSTER", "ADDSLOTSRANGE", i * 6000, Math.min(i * 6000 + 5999, 16_383));
  for (const port of ports.slice(1)) await must(port, {}, "CLUSTER", "MEET", "127.0.0.1", first);
  await untilAgreed(ports);
  await operate(first, "config", "set", "appendonly", "yes");
  for (const port of ports)
    await eventually(async () =>
      /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/.test(String(await must(port, {}, "INFO"))),
    );
  await must(first, {}, "MSET", ...Array.from({ length: 100 }, (_, i) => [`{b}${i}`, i]).flat());
  await operate(first, "config", "set", "requirepass", "pw");

  deploy("# A comment\n");
  await restart();
  const login = { password: "pw" };
  for (const port of ports) {
    await expect(must(port, {}, "PING")).rejects.toThrow("NOAUTH");
    expect(await must(port, login, "CONFIG", "GET", "appendonly")).toEqual(["appendonly", "yes"]);
  }
  expect(await must(first, login, "DBSIZE")).toBe(100);

  // The change of another directive must not save over an edit that waits for a restart.
  await operate(first, "config", "set", "hz", "20", "--pass", "pw");
  appendFileSync(`${dirs[0]}/redis.conf`, "hz 30\n");
  await operate(first, "config", "set", "timeout", "900", "--pass", "pw");
  await restart();
  expect(await must(first, login, "CONFIG", "GET", "hz", "timeout")).toEqual(["hz", "30", "timeout", "900"]);
  expect(children[0]!.output.match(/overrides the cluster's .*/g)).toEqual(["overrides the cluster's hz"]);
});

test.each(variants(["an ACL file", "user lines", "requirepass"], 0, 2))(
  "a host with %s restarts and adds a node with the second rotation of a password, although its files have the first",
  async (form) => {
    const [port, dir] = [await freePortRun(2), tempDir(scope)];
    const username = form === "requirepass" ? "default" : "node";
    const usersWith = (...passwords: string[]): string =>
      `${username === "node" ? "user default off\n" : ""}user ${username} on >${passwords.join(" >")} ~* &* +@all\n`;
    const deploy = (password: string): void => {
      const users = form === "user lines" ? usersWith(password) : `aclfile ${dir}/users.acl\n`;
      const text = form === "requirepass" ? "requirepass" : `${users}masteruser node\nmasterauth`;
      writeFileSync(`${dir}/users.acl`, usersWith(password));
      writeFileSync(`${dir}/host.conf`, `${text} ${password}\nwarm-up no\n`);
    };
    const rotate = async (from: string, to: string): Promise<void> => {
      writeFileSync(`${dir}/both.acl`, usersWith(from, to));
      writeFileSync(`${dir}/final.acl`, usersWith(to));
      await operate(port, "acl", "apply", `${dir}/both.acl`, "--user", username, "--pass", from);
      await operate(port, "config", "set", "masterauth", to, "--user", username, "--pass", to);
      await operate(port, "acl", "apply", `${dir}/final.acl`, "--user", username, "--pass", to);
    };
    const start = async (nodes: string): Promise<Child> => {
      const flags = ["--dir", `${dir}/data`, "--port", String(port), "--nodes", nodes, "--memory", "1gb"];
      const child = spawn(scope, [...CLI, "host", `${dir}/host.conf`, ...flags], { group: true });
      await child.waitForOutput("The host is ready", SETTLE_MS);
      return child;
    };
    deploy("first");
    const host = await start("1");
    await rotate("first", "second");
    deploy("second");
    await rotate("second", "third");
    await host.stop();
    await start("2");
    for (const each of [port, port + 1]) {
      const reply = await must(each, { username, password: "third" }, "CONFIG", "GET", "masterauth");
      expect(reply).toEqual(["masterauth", "third"]);
      await expect(must(each, { username, password: "second" }, "PING")).rejects.toThrow("WRONGPASS");
    }
  },
);
