// Tests proc-title-template. The expected titles and errors are those of redis-server 7.0.15.
import { expect, test } from "bun:test";
import { Config } from "../../../src/config/config.ts";
import { validateTitleTemplate } from "../../../src/config/title-template.ts";
import { titleOf } from "../../../src/config/title.ts";

test.each([
  ["{title} {listen-addr} {server-mode}", "slotmesh 127.0.0.1:6379 [cluster]"],
  ["{{title} {port}", "{title} 6379"],
  ["{{x}} {title}", "{x}} slotmesh"],
  ["x {port} {tls-port} {unixsocket} {config-file} y", "x 6379 0  - y"],
  ["title}", "title}"],
  ["  {title}  a ", "slotmesh  a"],
])("%p", (template, title) => {
  const config = new Config();
  config.record("proc-title-template", [template]);
  expect([validateTitleTemplate(template), titleOf(config)]).toEqual([undefined, title]);
});

test.each(["", " ", "{title}", "{nosuch}", "{title", "{TITLE}", "{constructor}", "{title} {"])(
  "%p is an invalid template",
  (template) => {
    expect(validateTitleTemplate(template)).toBe("template format is invalid or contains unknown variables");
  },
);

test("a node started as redis-server uses that name in its title, and Redis's defaults", () => {
  const config = new Config(undefined, undefined, "./redis-server");
  expect(titleOf(config)).toBe("./redis-server *:6379");
  config.load("cluster-enabled", ["yes"]);
  config.load("bind", ["127.0.0.1"]);
  expect(titleOf(config)).toBe("./redis-server 127.0.0.1:6379 [cluster]");
});
