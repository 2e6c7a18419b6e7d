// Tests `user` lines: the unrestricted default user that Redis and Valkey write is accepted, and any other
// ACL is rejected.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { writeLines } from "../../../src/sentinel/configuration.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { readState } from "../../../src/server/sentinel/role.ts";
import { failure, fromFile, start } from "../../support/configuration.ts";

const HASH = `#${new Bun.CryptoHasher("sha256").update("secret").digest("hex")}`;
const ALL = "~* &* +@all";

/**
 * Minimal configuration files as several Redis and Valkey versions left them after CONFIG REWRITE or SENTINEL
 * FLUSHCONFIG. Ports and `dir` are normalized.
 */
const FIXTURES = readFileSync(
  new URL("../../support/rewritten-configurations.txt", import.meta.url),
  "latin1",
);
const REWRITTEN = Array.from(
  FIXTURES.matchAll(/^== (.*)\n([^=]*)/gm),
  ([, name, text]) => [name!, text!] as const,
);

describe("a file that Redis or Valkey has rewritten", () => {
  test("the fixtures cover five versions in seven roles", () => expect(REWRITTEN).toHaveLength(35));

  test.each(REWRITTEN)("%s: loads, and loads again after slotmesh rewrites it", (name, text) => {
    const isSentinel = name.includes("sentinel");
    const flags = isSentinel ? ["--sentinel"] : name.includes("replica") ? ["--cluster-enabled", "no"] : [];
    const first = fromFile(text, ...flags);
    const sentinelLines = isSentinel ? writeLines(readState(first)) : [];
    const rewritten = rewriteConfiguration(text, first, { sentinelLines });
    expect(rewritten).not.toContain("user default");
    for (const config of [first, fromFile(rewritten, ...flags)]) {
      expect(config.text("requirepass")).toBe(name.includes("requirepass") ? "secret" : "");
      expect(config.text("replicaof")).toBe(name.includes("replica") ? "127.0.0.1 7001" : "");
      if (isSentinel) expect(text).toContain(`sentinel myid ${readState(config).id}`);
    }
  });

  test("Valkey's name for master-reboot-down-after-period is accepted", () => {
    const text = "sentinel monitor m 127.0.0.1 7001 2\nSENTINEL primary-reboot-down-after-period m 500\n";
    const config = fromFile(text, "--sentinel");
    const rewritten = rewriteConfiguration(text, config, { sentinelLines: writeLines(readState(config)) });
    expect(rewritten.match(/.*reboot.*/g)).toEqual(["sentinel master-reboot-down-after-period m 500"]);
  });
});

test.each([
  ["user default on nopass allkeys allchannels allcommands", ""],
  ["USER default reset ON nopass skip-sanitize-payload %RW~* resetchannels &* -@all +@ALL", ""],
  ["user default on nopass ~* +@all\nacl-pubsub-default allchannels", ""],
  [`user default on nopass ${ALL}\nrequirepass secret`, "secret"],
  [`user default on >secret ${ALL}\nrequirepass secret`, "secret"],
  [`requirepass secret\nuser default on ${HASH} ${ALL}\nrequirepass newer`, "newer"],
])("%p is accepted", (text, password) => {
  expect(fromFile(text).text("requirepass")).toBe(password);
});

test("requirepass may be in an included file or on the command line", () => {
  const user = `user default on ${HASH} ${ALL}\n`;
  const files = { "a.conf": `include b.conf\n${user}`, "b.conf": "requirepass secret" };
  expect(start(["a.conf"], files).text("requirepass")).toBe("secret");
  expect(fromFile(user, "--requirepass", "secret").text("requirepass")).toBe("secret");
});

test.each([
  [`user alice on nopass ${ALL}`, "only the default user exists"],
  [`user DEFAULT on nopass ${ALL}`, "only the default user exists"],
  ["user", "only the default user exists"],
  [`user default off nopass ${ALL}`, "lacks 'on'"],
  [`user default on nopass ${ALL} resetkeys`, "lacks '~*'"],
  [`user default on nopass ${ALL} reset`, "lacks 'on ~* +@all'"],
  ["user default on nopass ~* resetchannels +@all", "lacks '&*'"],
  ["user default on nopass ~* +@all", "(c.conf:1) denies all Pub/Sub channels"],
  [`user default on nopass ${ALL} -flushall`, "cannot be restricted"],
  [`user default on nopass ${ALL} db=1`, "cannot be restricted"],
  ["user default on nopass ~app:* &* +@all", "cannot be restricted"],
  [`user default on ${ALL}`, "neither a password nor 'nopass'"],
  [`user default on nopass resetpass ${ALL}`, "neither a password nor 'nopass'"],
  [`user default on ${HASH} ${ALL}`, "requires a password that requirepass does not set"],
  [`user default on nopass >secret ${ALL}`, "requires a password that requirepass does not set"],
  [`requirepass SECRET\nuser default on >secret ${ALL}`, "requires a password that requirepass does not set"],
  [`requirepass secret\nuser default on ${HASH} ${ALL}\nrequirepass ""`, "requires a password"],
])("%p is rejected", (text, reason) => {
  for (const flags of [[], ["--sentinel"]]) {
    const message = failure(() => fromFile(text, ...flags));
    expect(message).toContain("ACL users are not supported");
    expect(message).toContain(reason);
  }
});
