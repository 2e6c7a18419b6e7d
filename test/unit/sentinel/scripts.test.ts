// Tests Sentinel's script queue, and the example scripts in docs/operators/sentinel/, mostly in their dry-run
// mode.
import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const OK = { code: 0, signal: 0 };
const AGAIN = { code: 1, signal: 0 };
const DELAY_MS = 30_000;

describe("the queue", () => {
  test("runs 16 jobs at a time, oldest first, and drops the oldest waiting job beyond 256", () => {
    const queue = new ScriptQueue();
    for (let i = 0; i < 300; i++) {
      queue.add(["script", String(i)]);
      if (i === 9) queue.startDueJobs(0);
    }
    expect(queue.jobs.length).toBe(256);
    expect(queue.startDueJobs(0).map(({ command }) => command[1])).toEqual([
      "54",
      "55",
      "56",
      "57",
      "58",
      "59",
    ]);
    expect(queue.runningCount).toBe(16);
    const [first] = queue.jobs;
    expect(queue.ended(first!.id, OK, 0, DELAY_MS)).toBeUndefined();
    expect(queue.startDueJobs(0).length).toBe(1);
  });

  test("retries a failed job with a doubling delay, for ten attempts in total", () => {
    const queue = new ScriptQueue();
    queue.add(["script"]);
    let nowMs = 0;
    const waits: number[] = [];
    for (let tries = 1; ; tries++) {
      const [job] = queue.startDueJobs(nowMs);
      const failed = queue.ended(job!.id, tries % 2 === 0 ? AGAIN : { code: 0, signal: 15 }, nowMs, DELAY_MS);
      if (failed !== undefined) break;
      waits.push((job!.dueAtMs - nowMs) / DELAY_MS);
      expect(queue.startDueJobs(job!.dueAtMs - 1)).toEqual([]);
      nowMs = job!.dueAtMs;
    }
    expect(waits).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256]);
    expect(queue.jobs).toEqual([]);
  });

  test("reports a timed-out job once, and does not retry after exit code 2", () => {
    const queue = new ScriptQueue();
    queue.add(["script"]);
    const [job] = queue.startDueJobs(0);
    expect(queue.takeTimedOutJobs(60_000, 60_000)).toEqual([]);
    expect(queue.takeTimedOutJobs(60_001, 60_000)).toEqual([job!]);
    expect(queue.takeTimedOutJobs(60_002, 60_000)).toEqual([]);
    expect(queue.ended(job!.id, { code: 2, signal: 0 }, 0, DELAY_MS)).toBe(job!);
  });
});

describe("the example scripts", () => {
  const scope = fileScope();
  const call = "mymaster leader start 10.0.0.1 6379 10.0.0.2 6380".split(" ");
  const printed = async (
    script: string,
    args: readonly string[],
    env: Record<string, string>,
  ): Promise<string> => {
    const { code, output } = await run(["sh", `${ROOT}docs/operators/sentinel/${script}`, ...args], {
      env: { ...env, DRY_RUN: "1" },
    });
    expect(code, output).toBe(0);
    return output;
  };

  const testWithFlock = test.skipIf(Bun.which("flock") === null);

  testWithFlock("dnsmasq-hosts.sh updates the master's entry and keeps the others", async () => {
    const HOSTS = join(tempDir(scope), "hosts");
    writeFileSync(HOSTS, "10.0.0.1 mymaster.x.example\n10.0.0.9 other.x.example\n");
    expect(await printed("dnsmasq-hosts.sh", call, { HOSTS, DOMAIN: "x.example" })).toBe(
      "10.0.0.9 other.x.example\n10.0.0.2 mymaster.x.example\n",
    );
  });

  testWithFlock("concurrent failovers of several masters lose no update in either file", async () => {
    const dir = tempDir(scope);
    const HOSTS = join(dir, "hosts");
    const CONFIGURATION = join(dir, "nutcracker.yml");
    const names = Array.from({ length: 8 }, (_, i) => `master${i}`);
    writeFileSync(CONFIGURATION, names.map((name) => `   - 10.0.0.1:6379:1 ${name}\n`).join(""));
    const env = { HOSTS, CONFIGURATION, RESTART: "true", PATH: `${dir}:${process.env["PATH"]}` };
    writeFileSync(join(dir, "pkill"), "#!/bin/sh\n", { mode: 0o755 }); // a stub, so that no real dnsmasq is signalled
    await Promise.all(
      ["dnsmasq-hosts.sh", "nutcracker.sh"].flatMap((script) =>
        names.map((name) =>
          run(["sh", `${ROOT}docs/operators/sentinel/${script}`, name, ...call.slice(1)], { env }),
        ),
      ),
    );
    const lines = (file: string): number =>
      readFileSync(file, "utf8")
        .split("\n")
        .filter((line) => line.includes("10.0.0.2")).length;
    expect([lines(HOSTS), lines(CONFIGURATION)]).toEqual([8, 8]);
  });

  test.skipIf(Bun.which("ip") === null)(
    "virtual-ip.sh adds the address only on the new master's machine",
    async () => {
      const to = (ip: string): string[] => [...call.slice(0, 5), ip, "6380"];
      const env = { VIRTUAL_IP: "10.9.9.9/24", INTERFACE: "lo" };
      const taken = await printed("virtual-ip.sh", to("127.0.0.1"), env);
      expect(taken).toBe("ip addr add 10.9.9.9/24 dev lo\narping -q -c 3 -U -I lo 10.9.9.9\n");
      expect(await printed("virtual-ip.sh", to("10.0.0.2"), env)).toBe("");
    },
  );

  test("nsupdate.sh updates the DNS record", async () => {
    const update = await printed("nsupdate.sh", call, { DOMAIN: "x.example", SERVER: "10.0.0.53" });
    expect(update.split("\n")).toContain("update add mymaster.x.example. 2 A 10.0.0.2");
  });

  testWithFlock("nutcracker.sh updates only the named server in Twemproxy's configuration", async () => {
    const CONFIGURATION = join(tempDir(scope), "nutcracker.yml");
    const pool = (address: string): string =>
      `alpha:\n  servers:\n   - ${address}:1 mymaster\n   - 10.0.0.1:6379:1 mymaster2\n`;
    writeFileSync(CONFIGURATION, pool("10.0.0.1:6379"));
    expect(await printed("nutcracker.sh", call, { CONFIGURATION })).toBe(pool("10.0.0.2:6380"));
  });

  test("webhook.sh sends the event as JSON", async () => {
    const body = await printed("webhook.sh", ["+sdown", 'master "m" 10.0.0.1 6379'], {});
    expect(JSON.parse(body)).toEqual({ event: "+sdown", text: 'master "m" 10.0.0.1 6379' });
  });
});
