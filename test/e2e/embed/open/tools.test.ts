// Tests that the command-line tools accept the URL of openServer.
import { beforeAll, beforeEach, expect, test } from "bun:test";
import { type OpenedServer, openServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { mustRunCli, runCli } from "../../../support/copy/cli.ts";
import { DashboardClient, spawnDashboard } from "../../../support/dashboard-client.ts";
import { Opener } from "../../../support/embed/opener.ts";
import { freePort } from "../../../support/ports.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const newOptions = async () => ({ dir: tempDir(scope), port: await freePort() });
let source: OpenedServer;
let target: OpenedServer;

async function open(): Promise<OpenedServer> {
  const server = await openServer(await newOptions());
  scope.defer(() => server.close());
  return server;
}

beforeAll(async () => {
  [source, target] = [await open(), await open()];
  await source.command("SET", "key", "value");
});
beforeEach(() => target.command("FLUSHALL"));

test("dashboard shows the server, and not its password", async () => {
  const { child, url } = await spawnDashboard(scope, ["dashboard", source.url]);
  const page = await DashboardClient.open(scope, url);
  await page.untilOk(1);
  expect(page.node(source.port)).toBeDefined();
  expect(page.received + child.output).not.toContain(new URL(source.url).password);
  await child.stop();
});

test("dashboard rejects a URL with a wrong password, and does not print the password", async () => {
  const { code, output } = await runCli(["dashboard", source.url.replace("@", "typo@")]);
  expect(code).toBe(1);
  expect(output).toContain("WRONGPASS");
  expect(output).not.toContain("typo");
});

test("backup saves one server, and restore loads the backup into another", async () => {
  const backup = `${tempDir(scope)}/backup`;
  await mustRunCli(["backup", source.url, backup]);
  await mustRunCli(["restore", backup, target.url, "--yes"]);
  expect(await target.command("GET", "key")).toBe("value");
});

test("restore loads the directory of a killed application", async () => {
  const options = await newOptions();
  const application = new Opener(scope, options);
  await application.command("SET", "key", "value");
  await application.child.stop("SIGKILL");
  await mustRunCli(["restore", options.dir, target.url, "--yes"]);
  expect(await target.command("GET", "key")).toBe("value");
});

test.each(["psync", "scan"])("import copies one server into another with %s", async (method) => {
  await mustRunCli(["import", source.url, target.url, "--method", method, "--yes"]);
  expect(await target.command("GET", "key")).toBe("value");
});
