// Uses the dashboard in Chromium. Every test also fails on a page error, a dialog or a CSP violation.
import { afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Locator, Page, Route } from "playwright-core";
import type { ClusterOptions, EmbeddedCluster } from "../../../src/embed/api.ts";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { BrowserTab, hasChromium } from "../../support/system/browser.ts";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { createWithCli, untilOk } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import type { Child } from "../../support/process.ts";
import { spawnDashboard } from "../../support/dashboard-client.ts";
import { redisCli } from "../../support/servers.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const MARKUP = "<img src=x onerror=alert(1)>";

const browserScope = fileScope();
const scope = new Scope();
let tab: BrowserTab;
let page: Page;

const region = (name: string): Locator => page.getByRole("region", { name, exact: true });
const button = (name: string): Locator => page.getByRole("button", { name, exact: true });
const nodeRow = (port: number, role: string): Locator => page.getByRole("row", { name: `${port} ${role}` });
const openView = (name: string): Promise<void> => page.getByRole("link", { name, exact: true }).click();
const see = (text: string | RegExp, within: Locator | Page = page): Promise<void> =>
  within.getByText(text, { exact: true }).first().waitFor();

/** Repeats the key press, because the page hides its content and ignores keys while this process is stalled. */
async function pressUntil(target: Locator, key: string, expected: Locator): Promise<void> {
  await eventually(() => target.press(key).then(() => expected.isVisible()));
}

const heightOf = (target: Locator): Promise<number> =>
  eventually(async () => (await target.boundingBox())?.height);

/** Returns the colour of the slot map at a fraction of its width, above the labels. */
function mapColour(x: number): Promise<string> {
  return page.evaluate(`{
    const canvas = document.querySelector(".map canvas");
    canvas.getContext("2d").getImageData(canvas.width * ${x}, 20, 1, 1).data.join();
  }`);
}

async function openCluster(options: ClusterOptions): Promise<EmbeddedCluster> {
  const cluster = await startCluster(options);
  scope.defer(() => cluster.stop());
  await tab.open(scope, await cluster.dashboard());
  await see("Healthy");
  return cluster;
}

/** Runs `slotmesh dashboard` and opens its URL. */
async function openRunning(port: number): Promise<Child> {
  const { child, url } = await spawnDashboard(scope, ["dashboard", port]);
  await tab.open(scope, url);
  await see("Healthy");
  return child;
}

describe.skipIf(!hasChromium)("the dashboard page (needs chromium on PATH, or SLOTMESH_CHROMIUM)", () => {
  beforeAll(async () => {
    tab = await BrowserTab.launch(browserScope);
    page = tab.page;
  });
  afterEach(() => scope.close());

  test("killing a master shows the promotion and its steps", async () => {
    const cluster = await openCluster({ masters: 3, replicas: 1 });
    const [master, replica] = [cluster.ownerOf("key").port, cluster.replicaOf("key")!.port];
    await openView("Actions");
    await page.getByRole("checkbox", { name: `${master} master` }).check();
    await button("Kill").click();
    await openView("Overview");
    await see(/^unreachable/, nodeRow(master, "master"));
    expect(await nodeRow(master, "master").locator(".number").count()).toBe(0);
    await see("partial: 1 node missing");
    // With a short timeout from the start, a stall could cause a failover before the kill.
    for (const port of cluster.ports)
      if (port !== master)
        await redisCli(["-p", port, "config", "set", "cluster-node-timeout", DETECTION_MS]);
    await see("ok", nodeRow(replica, "master"));

    await openView("Timeline");
    const entry = page.locator("details", { hasText: `${replica} replaced ${master}` });
    await entry.locator("summary").press("Enter");
    for (const step of ["unreachable", "failed", "elected", "promoted"]) await see(step, entry);
  });

  test("a rebalance waits for confirmation and changes the map", async () => {
    const cluster = await openCluster({ masters: 2, replicas: 0 });
    const [first, second] = cluster.nodes;
    await cluster.reshard({ slots: [{ start: 8192, end: 16_000 }], to: first! });
    await see("16,001 slots");
    await openView("Actions");
    await button("Plan rebalance").click();
    await button("Cancel").click();
    await see("Cancelled");
    await button("Plan rebalance").click();
    await see("Needs confirmation");
    expect(second!.slots).toEqual([{ start: 16_001, end: 16_383 }]);
    const countColours = async (): Promise<number> =>
      new Set(await Promise.all([0.1, 0.3, 0.7, 0.9].map(mapColour))).size;
    await eventually(async () => (await countColours()) === 1);

    await button("Confirm").click();
    await see("Done");
    await eventually(async () => (await countColours()) === 2);
    await button("Show table").click();
    await see("8,192", nodeRow(second!.port, "ok"));
    await pressUntil(page.getByRole("slider"), "End", page.getByText(`Slot 16383 · owner ${second!.port}`));
  });

  test("the doctor's findings are counted on the overview, and listed with the failure domains", async () => {
    const { ports } = await openCluster({ masters: 1, replicas: 1, config: { "availability-zone": "east" } });
    await see(/^\d serious findings$/, region("Doctor"));
    await openView("Doctor");
    await see(/^single-domain All nodes are in the failure domain east\./, region("Findings"));
    const domain = region("Failure domains").getByRole("table", { name: "Nodes in east" });
    for (const port of ports) await see(String(port), domain);
  });

  test("markup in a key, a value and a client name is shown as text", async () => {
    const { ports } = await openCluster({
      masters: 1,
      replicas: 0,
      config: { "slowlog-log-slower-than": 0 },
    });
    // A client name cannot contain spaces.
    const clientName = '<img/src="x"/onerror=alert(1)>';
    const client = await Client.open(ports[0]!);
    scope.defer(() => client.close());
    await client.mustAll([
      ["SLOWLOG", "RESET"],
      ["CLIENT", "SETNAME", clientName],
      ["SET", MARKUP, MARKUP],
      ["CONFIG", "SET", "slowlog-log-slower-than", -1],
    ]);
    await openView("Keys");
    await pressUntil(page.getByLabel("Matching keys"), "ArrowDown", page.locator("td button:focus"));
    await button(MARKUP).click();
    await see(MARKUP, region("Look up a key").getByRole("table"));
    await see(clientName, region("Slow log"));
    await button("Scan").click();
    await see(MARKUP, region("Big keys"));
    await redisCli(["-c", "-p", ports[0]!, "json.set", "document", "$", JSON.stringify([MARKUP])]);
    await page.getByLabel("Key name").fill("document");
    await see(`[ "${MARKUP}" ]`, region("Look up a key").getByRole("table"));
    expect(await page.locator("main img").count()).toBe(0);
  });

  test("at 375 px, the tabs, a long key name and a value with line breaks are readable", async () => {
    const { ports } = await openCluster({ masters: 1, replicas: 0 });
    await page.setViewportSize({ width: 375, height: 800 });
    const name = "long".repeat(500);
    await redisCli(["-p", ports[0]!, "set", name, "first\nsecond"]);
    await openView("Keys");
    await button("Scan").click();
    const link = region("Big keys").getByRole("button", { name });
    await link.click();
    expect({
      value: await region("Look up a key").locator("td").textContent(),
      isNameShort: (await heightOf(link)) < 50,
      areTabsOnOneLine: (await heightOf(page.locator("nav"))) < 55,
      width: await page.evaluate("document.documentElement.scrollWidth"),
    }).toEqual({ value: "first\nsecond", isNameShort: true, areTabsOnOneLine: true, width: 375 });
  });

  test("a time series has a plot and its settings, and a sketch has its INFO", async () => {
    const cluster = await openCluster({ masters: 1, replicas: 0 });
    const run = (request: string): Promise<unknown> =>
      cluster.command(...(request.split(" ") as [string, ...string[]]));
    const wave = Array.from({ length: 3990 }, (_, i) => `{t}raw ${1e12 + i * 1000} ${Math.sin(i / 300)}`);
    await cluster.command("TS.CREATE", "{t}raw", "RETENTION", 86_400_000, "LABELS", "note", "<img src=x>");
    await run("TS.CREATE {t}avg");
    await run("TS.CREATERULE {t}raw {t}avg AGGREGATION avg 60000");
    await run(`TS.MADD ${wave.join(" ")}`);
    await run("TS.CREATE extremes");
    await run("TS.MADD extremes 0 -1.7e308 extremes 5 nan extremes 9223372036854775807 1.7e308");
    for (const request of ["TS.ADD one 7 2.5", "TS.ADD nan 1 nan", "TS.CREATE empty"]) await run(request);
    for (const request of [
      "CF.ADD cf a",
      "CMS.INITBYDIM cms 9 2",
      "TOPK.RESERVE topk 3",
      "TDIGEST.CREATE td",
      "FT.SUGADD sug Berlin 1 PAYLOAD capital",
      "VADD films VALUES 2 1 0 alien SETATTR [1979]",
    ])
      await run(request);
    await openView("Keys");
    const card = region("Look up a key");
    const lookUp = async (key: string, ...texts: string[]): Promise<void> => {
      await page.getByLabel("Key name").fill(key);
      for (const text of texts) await see(text, card);
    };
    const untilDrawn = (): Promise<unknown> =>
      eventually(() =>
        page.evaluate(`{
          const canvas = document.querySelector("[aria-label='Values over time'] canvas");
          const pixels = canvas?.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data ?? [];
          pixels.some((red, i) => i % 4 === 0 && Math.abs(red - pixels[i + 2]) > 80 && pixels[i + 3] > 200);
        }`),
      );
    await lookUp("{t}raw", "3,990 samples", "Averages per 9,998 ms", "86,400,000 ms", "note=<img src=x>");
    await see("avg per 60,000 ms into {t}avg", card);
    await untilDrawn();
    await lookUp("{t}avg", "67 samples", "{t}raw");
    await lookUp("one", "1 sample", "2.5");
    await untilDrawn();
    await lookUp("extremes", "3 samples", "1.7e+308");
    await untilDrawn();
    await lookUp("nan", "1 sample");
    await lookUp("empty", "0 samples");
    await lookUp("cf", "MBbloomCF", "1 item", "Bucket size");
    await lookUp("cms", "CMSk-TYPE", "width");
    await lookUp("topk", "TopK-TYPE", "decay");
    await lookUp("td", "TDIS-TYPE", "Compression");
    await lookUp("sug", "trietype0", "1 suggestion", "Berlin", "capital");
    await lookUp("films", "vectorset", "1 element", "alien", "[1979]");
    expect(await page.locator("main img, main canvas:visible").count()).toBe(0);
  });

  test("hot keys are ranked by requests by default", async () => {
    const { ports } = await openCluster({ masters: 1, replicas: 0 });
    const client = await Client.open(ports[0]!);
    scope.defer(() => client.close());
    await client.ok("HOTKEYS", "START", "METRICS", 3, "CPU", "NET", "REQUESTS");
    await client.ok("SET", "large", "x".repeat(100_000));
    for (let i = 0; i < 3; i++) await client.must("GET", "frequent");
    await openView("Keys");
    const firstRow = region("Hot keys").locator("tbody tr").first();
    for (const text of ["frequent", "3"]) await see(text, firstRow);
    await page.getByLabel("Order").selectOption("by network");
    await see("large", firstRow);
  });

  test("typing another key cancels a lookup that has no reply yet", async () => {
    await openCluster({ masters: 1, replicas: 0 });
    await openView("Keys");
    const delayed = Promise.withResolvers<Route>();
    await page.route("**/api/key", (route) =>
      route.request().postDataJSON().key === "slow" ? delayed.resolve(route) : route.continue(),
    );
    await page.getByLabel("Key name").fill("slow");
    await delayed.promise;
    await Promise.all([page.waitForEvent("requestfailed"), page.getByLabel("Key name").fill("user:{foo}")]);
    for (const text of ["foo", "12182", "This key does not exist."]) await see(text);
  });

  test("a Sentinel set has no slots, and a silent server's numbers are hidden until it answers", async () => {
    const set = await startSentinels({ downAfterMs: 600_000 });
    scope.defer(() => set.stop());
    const server = await openRunning(set.sentinels[0]!.port);
    for (const { port } of set.sentinels) await see(String(port), region("Sentinels"));
    expect(await region("Slot map").count()).toBe(0);
    expect(await page.getByText("Doctor").count()).toBe(0);

    await region("Sentinels").getByRole("group").click();
    server.kill("SIGSTOP");
    await see("Disconnected");
    await region("Shards").waitFor({ state: "hidden" });
    server.kill("SIGCONT");
    await see(set.masters[0]!.name, region("Shards"));
    await region("Sentinels").locator(":focus").waitFor();

    await openView("Actions");
    await see("--allow-changes");
    expect(await page.locator(".operation button").allTextContents()).toEqual(["Plan failover"]);
    expect(await button("Plan failover").isDisabled()).toBe(true);
  });

  test("the console completes, confirms and recalls commands, and shows markup as text", async () => {
    const cluster = await openCluster({ masters: 2, replicas: 0 });
    await openView("Console");
    const [input, log] = [page.getByRole("combobox", { name: "Command" }), page.getByRole("log")];
    const last = log.getByRole("article").last();
    /** Repeats the keys from the same line, because the page ignores keys while this process is stalled. */
    const lineAfter = (line: string, keys: readonly string[], expected: string): Promise<true> =>
      eventually(async () => {
        await input.fill("reset");
        await input.fill(line);
        for (const key of keys) await input.press(key);
        return (await input.inputValue()) === expected;
      });
    const run = async (line: string): Promise<void> => {
      await lineAfter(line, [], line);
      await button("Run").click();
    };
    await lineAfter("conf", ["Tab", "ArrowDown", "Enter"], "CONFIG GET ");
    await see(/^CONFIG GET parameter/);

    await run(`SET key "${MARKUP}"`);
    await see("OK", last);
    await run("GET key");
    for (const text of [`"${MARKUP}"`, String(cluster.ownerOf("key").port)]) await see(text, last);
    await run(`EVAL "return {ARGV[1], redis.error_reply(ARGV[2])}" 0 '{"a":1.0}' "${MARKUP}"`);
    await button("Confirm").click();
    await see(/^1\) \{\s+"a": 1\.0\s+\}\s+2\) \(error\) .*<img/, last);
    expect(await page.locator("main img").count()).toBe(0);

    await run("FLUSHALL");
    await see(new RegExp(`Send FLUSHALL to 2 nodes: .*${cluster.ports[0]}`), page.getByRole("alertdialog"));
    await button("Cancel").click();
    await run("BLPOP list 0");
    await button("Stop").click();
    await run("EXISTS key");
    await see("(integer) 1", last);

    await run("AUTH hunter2");
    await see(/^AUTH needs a persistent connection/, last);
    await lineAfter("", ["ArrowUp"], "EXISTS key");
    expect(await page.content()).not.toContain("hunter2");
    await page.setViewportSize({ width: 375, height: 800 });
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(375);
  });

  test("a single server has no cluster views, and its keys are browsed by database", async () => {
    const server = await startServer();
    scope.defer(() => server.stop());
    await redisCli(["-p", server.port, "-n", 3, "set", "third", "value"]);
    await tab.open(scope, await server.dashboard());
    await see("a single server");
    expect(await page.getByText(/slot\b|slots/i).count()).toBe(0);
    await openView("Keys");
    await page.getByLabel("Database").selectOption("3 (1 key)");
    await button("third").click();
    await see("value", region("Look up a key").getByRole("table"));
    await openView("Actions");
    await see("Pause");
    expect(await page.getByText(/Partition|Operations/i).count()).toBe(0);
  });

  test("the overview and the database menu show the master of a pinned database", async () => {
    const cluster = await openCluster({ masters: 3, config: { "cluster-pinned-databases": true } });
    await see("Databases: 1, 4, 8, 12, 15");
    await openView("Keys");
    await page.getByLabel("Database").selectOption(`1 on ${cluster.ownerOf("b").port}`);
    await page.getByLabel("Key name").fill("a");
    await see("545", region("Look up a key"));
  });

  for (const peer of PEERS)
    test.skipIf(!hasPeer(peer))(`the overview of a ${peer} cluster`, async () => {
      const servers = await Promise.all(
        [1, 2, 3].map(() => startPeer(scope, peer, { "cluster-enabled": "yes" })),
      );
      const ports = servers.map(({ port }) => port);
      await createWithCli(servers, 0);
      await openRunning(ports[0]!);
      await untilOk(ports);
      await redisCli(["-c", "-p", ports[0]!, "set", "foo", "bar"]);
      await see({ redis: /^Redis 8\.8/, valkey: /^Valkey 9\.1/ }[peer]);
      for (const port of ports) await see(/^[\d.]+ [KM]B$/, nodeRow(port, "master"));
      for (const figure of ["3 of 3", "16,384", "1"]) await see(figure, page.locator(".totals"));
      await button("Keys").click();
      for (const text of ["highest: slot 12182 · 100%", `highest owner: ${ports[2]} · 100%`]) await see(text);
    });
});
