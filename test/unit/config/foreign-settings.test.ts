// Settings and ACL rules of Redis and Valkey that slotmesh cannot apply.
import { expect, test } from "bun:test";
import { parseAclFile } from "../../../src/acl/acl-file.ts";
import { environment } from "../../../src/admin/users/definitions.ts";
import { fromUnicode } from "../../../src/base/byte-text.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { failure, fromFile } from "../../support/config/configuration.ts";

test.each([
  "databases 256",
  "cluster-databases 16",
  "tls-auto-reload-interval 43200",
  'locale-collate "en_US.UTF-8"',
  'availability-zone "West Europe"',
  'cluster-announce-human-nodename "cache_1"',
  'hash-seed "seed"',
  "key-load-delay 10",
  "rdma-port 6380",
  "lua-enable-deprecated-api yes",
  "loadmodule /usr/lib/redis/modules/rejson.so",
  "search-workers 4",
  "search-enable-unstable-features yes",
])("%s gives a warning, and CONFIG REWRITE keeps it", (line) => {
  const config = fromFile(line);
  expect(config.ignoredDirectiveWarnings()).toEqual([expect.stringContaining(`'${line.split(" ")[0]}'`)]);
  expect(rewriteConfiguration(line, config)).toBe(`${line}\n`);
});

test.each([
  ["bf-error-rate", "1", "0.01"],
  ["bf-error-rate", "0.1 0.2", "0.01"],
  ["bf-initial-size", '""', "100"],
  ["search-timeout", "-1", "5000"],
  ["search-default-dialect", "5", "1"],
  ["search-default-dialect", "two", "1"],
  ["search-default-dialect", "2 2", "1"],
  ["search-enable-unstable-features", "true", "no"],
  ["bf-expansion-factor", "32769", "2"],
])("the line %s %s gives a warning, and CONFIG SET refuses its value", (name, value, initial) => {
  const config = fromFile(`${name} ${value}`);
  expect(config.ignoredDirectiveWarnings()).toEqual([expect.stringMatching(/is ignored: .*argument/)]);
  expect(config.set([[name, value]])).toBeDefined();
  expect(rewriteConfiguration(`${name} ${value}`, config)).toBe(`${name} ${initial}\n`);
});

test("CONFIG GET shows the value that is in effect", () => {
  const config = fromFile("databases 17\ncluster-databases 2\nnotify-keyspace-events Exo");
  const values = config.get(["databases", "cluster-databases", "notify-keyspace-events"]).values();
  expect([...values]).toEqual(["16", "1", "xoE"]);
  expect(fromFile("databases 16\ncluster-enabled no").ignoredDirectiveWarnings()).toEqual([]);
});

test.each([
  ["databases 17\ncluster-enabled no", "at most 16 databases"],
  ["socket-mark-id 1", "firewall"],
  ["tls-auth-clients-user URI", "off, cn"],
  ["loadmodule libvalkey_ldap.so", "modules are not supported"],
])("%j is refused, because ignoring it is unsafe", (text, reason) => {
  expect(failure(() => fromFile(text))).toContain(reason);
});

const parse = (text: string) => parseAclFile(environment, fromUnicode(text), "users.acl");

test("ACL rules for module commands are kept", () => {
  const rules = "+@read +@json +@search -@timeseries +@bloom -json.del +ft._list +ft.config|get";
  expect(parse(`user app ${rules}`).users.get("app")!.describe().join(" ")).toEndWith(rules);
  expect(parse("user a +@jsno\nuser b +jsno.get").errors).toHaveLength(2);
});

test.each([
  ["user\u00a0app on >secret", "errors", "no-break space (U+00A0) at column 5"],
  ["user app on\u00a0>secret", "errors", "no-break space (U+00A0) at column 12"],
  ["user app \u2013@admin", "errors", "typographic dash"],
  ["user app on >secret\u00a0~*", "warnings", "no-break space"],
  ["user app\u200b on", "warnings", "invisible character"],
] as const)("a pasted character in %j is named", (line, list, text) => {
  const file = parse(line);
  expect(file[list]).toEqual([expect.stringContaining(text)]);
  expect(file[list][0]).not.toContain("secret");
});
