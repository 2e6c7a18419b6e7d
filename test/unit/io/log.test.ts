// Tests the formats of log lines. In the default format, the timestamp is in local time.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Log } from "../../../src/io/serving/log.ts";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test("a line contains a timestamp with milliseconds", () => {
  const path = `${tempDir(scope)}/node.log`;
  const log = new Log(path, () => new Date(2026, 1, 3, 4, 5, 6, 7).getTime());
  log.notice("first");
  expect(readFileSync(path, "utf8")).toEndWith(":M 03 Feb 2026 04:05:06.007 * first\n");
});

test("lines can be written as logfmt or JSON", () => {
  const path = `${tempDir(scope)}/node.log`;
  const log = new Log(path, () => Date.UTC(2026, 1, 3, 4, 5, 6, 7));
  const written = (): string =>
    readFileSync(path, "utf8").split("\n").at(-2)!.replace(String(process.pid), "1");
  log.format = "logfmt";
  log.warn('a "name"\nof two lines');
  expect(written()).toBe(
    'pid=1 role=master timestamp="2026-02-03T04:05:06.007Z" level=warning message="a \\"name\\"\\\\x0aof two lines"',
  );
  log.format = "json";
  log.role = "S";
  log.notice("ready");
  expect(JSON.parse(written())).toEqual({
    pid: 1,
    role: "replica",
    timestamp: "2026-02-03T04:05:06.007Z",
    level: "notice",
    message: "ready",
  });
});

/**
 * Expected local times by time zone: just before and after daylight saving changes, and in Nepal, whose
 * offset is not a whole number of hours.
 */
const LOCAL_TIMES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "Europe/Berlin": {
    "2026-03-29T00:59:59Z": "29 Mar 2026 01:59:59",
    "2026-03-29T01:00:00Z": "29 Mar 2026 03:00:00",
    "2026-10-25T00:59:59Z": "25 Oct 2026 02:59:59",
    "2026-10-25T01:00:00Z": "25 Oct 2026 02:00:00",
  },
  "Australia/Lord_Howe": {
    "2026-04-04T14:59:59Z": "05 Apr 2026 01:59:59",
    "2026-04-04T15:00:00Z": "05 Apr 2026 01:30:00",
  },
  "Asia/Kathmandu": {
    "2026-12-31T18:14:59Z": "31 Dec 2026 23:59:59",
    "2026-12-31T18:15:00Z": "01 Jan 2027 00:00:00",
  },
};

test.each(Object.entries(LOCAL_TIMES))("local time in %s", async (TZ, moments) => {
  const script = `
    const { Log } = await import("${ROOT}src/io/serving/log.ts");
    let now = 0;
    const log = new Log(undefined, () => now);
    for (const moment of ${JSON.stringify(Object.keys(moments))}) {
      now = Date.parse(moment);
      log.notice("");
    }`;
  const { stdout } = await run([process.execPath, "-e", script], { env: { TZ } });
  const logged = Array.from(stdout.matchAll(/^\d+:M (.*)\.000 \* $/gm), ([, moment]) => moment);
  expect(logged).toEqual(Object.values(moments));
});

test("the timestamp can be ISO 8601 with the UTC offset, or milliseconds", () => {
  const nowMs = Date.UTC(2026, 1, 3, 4, 5, 6, 7);
  const log = new Log(undefined, () => nowMs);
  const timestamp = (): string => log.formatLine("notice", "ready").split(" ")[1]!;
  log.timestampFormat = "iso8601";
  expect(timestamp()).toMatch(/\.007[+-]\d\d:\d\d$/);
  expect(Date.parse(timestamp())).toBe(nowMs);
  log.timestampFormat = "milliseconds";
  expect(timestamp()).toBe(String(nowMs));
});
