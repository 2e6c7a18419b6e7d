// No permission makes the proxy serve PSYNC or FUNCTION LIST, so the tools must recommend a node instead.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { runCli } from "../../support/copy/cli.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const [cluster, single] = await Promise.all([startDeployment(scope, { masters: 1 }), startDeployment(scope)]);
const [node, server] = [`127.0.0.1:${cluster.target.port}`, `127.0.0.1:${single.target.port}`];
const proxy = `127.0.0.1:${(await startInProcessProxy(scope, { cluster: [node], fan_out: true })).port}`;
const client = await single.masters[0]!.connect();
await client.must("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)");
await cluster.onMasters("FUNCTION", "LOAD", "#!lua name=own\nredis.register_function('g', function() end)");
const backup = tempDir(scope);
await takeBackup(single.target, backup);
const importFromProxy = ["import", `redis://${proxy}`, server, "--replace", "--yes"];

test.each([
  ["verify", 1, ["verify", node, proxy]],
  ["backup", 1, ["backup", proxy, tempDir(scope)]],
  ["import", 1, importFromProxy],
  ["import --allow-partial", 0, [...importFromProxy, "--allow-partial"]],
  ["import --follow", 1, [...importFromProxy, "--follow"]],
  ["import --method psync", 1, [...importFromProxy, "--method", "psync"]],
  ["import of a library", 1, ["import", `redis://${server}`, proxy, "--yes"]],
  ["restore of a library", 1, ["restore", backup, proxy, "--yes"]],
])("%s names a node behind the proxy", async (_, expected, words) => {
  const { code, output } = await runCli(words);
  expect(output).toContain(
    `${proxy} is a proxy. If it serves a cluster, name a node instead, such as ${node}.`,
  );
  expect(output).not.toMatch(/Allow|Grant|permission|users may/);
  expect(code).toBe(expected);
});

test("restore --replace loads a library through the proxy only with fan_out", async () => {
  const { port } = await startInProcessProxy(scope, { cluster: [node] });
  const restoreTo = (address: string) => runCli(["restore", backup, address, "--replace", "--yes"]);
  expect((await restoreTo(`127.0.0.1:${port}`)).output).toContain("name a node instead");
  expect((await restoreTo(proxy)).code).toBe(0);
});

test("verify recommends no permission for a pool of standalone servers", async () => {
  const { port } = await startInProcessProxy(scope, { servers: [`${server}:1`] });
  const { output } = await runCli(["verify", server, `127.0.0.1:${port}`]);
  expect(output).toContain("is a proxy");
  expect(output).not.toMatch(/allow |grant/i);
});
