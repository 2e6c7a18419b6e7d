// Tests `slotmesh cluster` with TLS and users, and the other subcommands against such a cluster.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { variants } from "../../support/repetitions.ts";
import {
  MASTER,
  patientSentinelDir,
  SENTINEL_TIMEOUT_MS,
  SHORT_DOWN_AFTER_MS,
} from "../../support/replication/sentinels.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const PASSWORD = "hunter2";
const cwd = tempDir(scope);
const options = { cwd, env: { TMPDIR: tempDir(scope), REDISCLI_AUTH: PASSWORD } };
const USERS = ["user default off", `user ops on >${PASSWORD} ~* &* +@all`];
const PEER_LOGIN = ["masteruser ops", `masterauth ${PASSWORD}`];

type Words = readonly (string | number)[];

async function startCluster(...args: Words): Promise<Child> {
  const child = spawn(scope, [...slotmesh(TESTED_RUNTIME), "cluster", ...args.map(String)], options);
  await child.waitForOutput("Ctrl-C stops");
  return child;
}

const cli = async (...args: Words): Promise<string> =>
  (await run([...slotmesh(TESTED_RUNTIME), ...args.map(String)], options)).output;

/** Runs the redis-cli command that the cluster printed. `request` replaces the suggested request, if any. */
async function runSuggested(cluster: Child, request = ""): Promise<string> {
  const [, command = ""] = /^next: (.*?)( --askpass)? {3}/m.exec(cluster.output)!;
  const line = request === "" ? command : `${command.replace(/ sentinel \S+ \S+/, "")} ${request}`;
  return (await run(["sh", "-c", line], options)).stdout;
}

test("--tls with users: subcommands, faults and a restart from the same directory", async () => {
  const port = await freePortRun(2);
  const directives = [...USERS, ...PEER_LOGIN, "set-proc-title no"].map((line) => `--${line}`);
  const flags = ["--masters", 1, "--port", port, "--dir", "kept data", ...directives];
  const cluster = await startCluster("--tls", ...flags);
  expect(await runSuggested(cluster, "set key value")).toBe("OK\n");
  const pids = Array.from(cluster.output.matchAll(/^ {2}\d+ +(\d+) /gm), ([, pid]) => pid);
  expect(pids).toHaveLength(2);
  for (const pid of [cluster.pid, ...pids])
    expect(readFileSync(`/proc/${pid}/cmdline`, "utf8")).not.toContain(PASSWORD);

  const ca = `${cwd}/kept data/dev-tls/ca.crt`;
  const access = ["--port", port, "--tls", "--cacert", ca, "--user", "ops"];
  expect(await cli("status", ...access, "--sni", "localhost")).toStartWith("cluster ok: 2 nodes");
  expect(await cli("status", port)).toContain("pass --tls");
  expect(await cli("status", port, "--tls")).toContain("with --cacert");
  expect(await cli("status", ...access, "--user", "other")).toContain("check the password");
  writeFileSync(`${cwd}/new.acl`, [...USERS, "user app on nopass"].join("\n"));
  expect(await cli("acl", "apply", "new.acl", "--yes", ...access)).toEndWith("on 2 nodes.\n");

  expect(await cli("chaos", "delay", "all", "all", 5)).toContain("is delayed");
  expect(await cli("chaos", "failover", port + 1)).toContain("was promoted");
  expect(await cli("chaos", "restart", port)).toContain("was restarted");
  expect(await cli("chaos", "partition", port)).toContain("cannot reach");
  expect(await cli("chaos", "heal")).toContain("healthy");
  await cluster.stop();
  expect(cluster.output).not.toContain(PASSWORD);

  const pem = readFileSync(ca, "utf8");
  for (const tls of variants([["--tls"], []], 1)) {
    const again = await startCluster(...tls, ...flags);
    expect(await runSuggested(again, "get key")).toBe("value\n");
    expect(await runSuggested(again, "acl users")).toContain("app");
    await again.stop();
  }
  expect(readFileSync(ca, "utf8")).toBe(pem);
});

test("sentinels fail over with the certificates and the aclfile of a configuration file", async () => {
  const port = await freePortRun(3);
  const files = Object.entries(new TestCa(cwd).issue().flags).map(
    ([name, path]) => `${name} ${relative(cwd, path)}`,
  );
  writeFileSync(`${cwd}/users.acl`, USERS.join("\n"));
  writeFileSync(
    `${cwd}/redis.conf`,
    ["port 0", "tls-port 6379", "aclfile users.acl", ...files, ...PEER_LOGIN].join("\n"),
  );
  const cluster = await startCluster(
    "redis.conf",
    "--port",
    port,
    "--sentinels",
    1,
    "--sentinel-port",
    port + 2,
    "--dir",
    patientSentinelDir(scope, 1, [port], { name: "ops", password: PASSWORD }),
  );
  expect(await runSuggested(cluster)).toContain(`${port}\n`);
  expect(await runSuggested(cluster, "sentinel debug tilt-period 100")).toBe("OK\n");
  expect(await cli("chaos", "kill", port, "--port", port)).toContain("was killed");
  const shorten = `sentinel set ${MASTER} down-after-milliseconds ${SHORT_DOWN_AFTER_MS}`;
  expect(await runSuggested(cluster, shorten)).toBe("OK\n");
  await eventually(
    async () => (await runSuggested(cluster)).includes(`${port + 1}\n`),
    SENTINEL_TIMEOUT_MS,
    "the replica is promoted",
  );
});

test("--proxy-port serves the nodes' users with their certificate, and --dir keeps pinned databases", async () => {
  const port = await freePortRun(3);
  const flags = ["--masters", 2, "--replicas", 0, "--port", port, "--dir", "proxied", "--tls"];
  expect(await cli("cluster", ...flags, "--proxy-port", port + 1)).toContain("is also needed as");
  const directives = [...USERS, ...PEER_LOGIN].map((line) => `--${line}`);
  const cluster = await startCluster(
    ...flags,
    "--proxy-port",
    port + 2,
    "--cluster-pinned-databases yes",
    ...directives,
  );
  expect(cluster.output).toStartWith("created a new cluster");
  expect(cluster.output).toContain(`\nproxy: rediss://127.0.0.1:${port + 2} `);
  await eventually(async () => (await runSuggested(cluster, `-p ${port + 2} -n 1 mset a 1 b 2`)) === "OK\n");
  expect(await runSuggested(cluster, `-p ${port + 2} --user other get a`)).toContain("NOAUTH");
  const count = `-p ${port + 2} eval "return redis.call('DBSIZE')" 0`;
  expect(await runSuggested(cluster, count)).toContain("would miss the others");
  await cluster.stop();
  expect(await runSuggested(cluster, `-p ${port + 2} ping 2>&1`)).toContain("refused");

  expect(await cli("cluster", ...flags, "--cluster-pinned-databases no")).toContain(
    "'cluster-pinned-databases yes'",
  );
  const again = await startCluster(...flags, ...directives);
  expect(await runSuggested(again, "-n 1 mget a b")).toBe("1\n2\n");
  await again.stop();
});
