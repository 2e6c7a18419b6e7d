// Tests CONFIG GET, CONFIG SET and CONFIG REWRITE at the level of the Config class.
import { describe, expect, test } from "bun:test";
import { Config } from "../../../src/config/config.ts";
import { DIRECTIVES } from "../../../src/config/directives.ts";
import { ConfigError } from "../../../src/config/kinds.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { accept, ADDRESS_ERROR, fromFile, refused, start } from "../../support/config/configuration.ts";

describe("CONFIG GET and SET", () => {
  test("names are returned as the client spelled them, and patterns also match aliases", () => {
    const config = new Config();
    expect([...config.get(["HZ", "h?", "nope"])]).toEqual([["HZ", "10"]]);
    expect([...config.get(["*-priority", "replica-priority"])]).toEqual([
      ["replica-priority", "100"],
      ["slave-priority", "100"],
    ]);
    expect([...config.get(["list-max-[a-l]*"]).keys()]).toEqual(["list-max-listpack-size"]);
    expect([...config.get(["list-max-[^l]*"]).keys()]).toEqual(["list-max-ziplist-size"]);
  });

  test("no-op directives that Redis 7.0 hides or lacks match only their exact name, not a pattern", () => {
    const config = new Config();
    expect([...config.get(["rdma-*", "set-max-int*", "*masterauth", "p*auth"]).keys()]).toEqual([
      "set-max-intset-entries",
      "masterauth",
    ]);
    expect([...config.get(["key-load-*"])]).toEqual([]);
    expect([...config.get(["key-load-delay", "cluster-blacklist-ttl", "primaryauth"])]).toEqual([
      ["key-load-delay", "0"],
      ["cluster-blacklist-ttl", "60"],
      ["primaryauth", ""],
    ]);
    accept(config, [["cluster-blacklist-ttl", "32"]]);
    expect(config.ignoredDirectiveWarnings(["hz", "CLUSTER-blacklist-ttl"])).toEqual([
      "The directive 'cluster-blacklist-ttl' has no effect in slotmesh: the value '32' is ignored (CLUSTER FORGET always bans a node for 60 seconds)",
    ]);
    expect(config.ignoredDirectiveWarnings(["hz"])).toEqual([]);
  });

  test("CONFIG SET applies all pairs or none", () => {
    const config = new Config();
    accept(config, [
      ["hz", "20"],
      ["SLAVE-priority", "5"],
    ]);
    expect([config.number("hz"), config.number("replica-priority")]).toEqual([20, 5]);
    expect(refused(config, ["hz", "30"], ["maxclients", "x"])).toEqual([
      "maxclients",
      "argument couldn't be parsed into an integer",
    ]);
    expect(config.number("hz")).toBe(20);
  });

  test("unknown, immutable, protected, duplicate and unsupported directives are rejected", () => {
    const config = new Config();
    expect(refused(config, ["nope", "1"])).toEqual(["nope", undefined]);
    expect(refused(config, ["cluster-enabled", "no"])).toEqual([
      "cluster-enabled",
      "can't set immutable config",
    ]);
    expect(refused(config, ["dir", "/x"])).toEqual(["dir", "can't set protected config"]);
    expect(refused(config, ["hz", "1"], ["hz", "2"])).toEqual(["hz", "duplicate parameter"]);
    config.record("enable-protected-configs", ["yes"]);
    expect(refused(config, ["dir", "/x"])[1]).toBe(
      "this directive can be set only at startup on this server",
    );
    expect(refused(config, ["import-mode", "yes"])[1]).toStartWith("slotmesh does not support");
  });

  test("watchers are called for each change, and all changes are rolled back if a watcher throws", () => {
    const config = new Config();
    const observed: unknown[] = [];
    config.watch("timeout", (value) => observed.push(value));
    config.watch("port", (value) => {
      observed.push(value);
      if (value === 13) throw new ConfigError("Unable to listen on this port. Check server logs.");
    });
    accept(config, [
      ["timeout", "5"],
      ["port", "14"],
    ]);
    accept(config, [["timeout", "5"]]);
    expect(observed).toEqual([0, 6379, 5, 14]);
    expect(refused(config, ["timeout", "6"], ["port", "13"])).toEqual([
      "port",
      "Unable to listen on this port. Check server logs.",
    ]);
    expect(observed).toEqual([0, 6379, 5, 14, 6, 13, 5, 14]);
    expect([config.number("timeout"), config.number("port")]).toEqual([5, 14]);
  });

  test("a watcher is called even if the change is not visible in CONFIG GET", () => {
    const config = new Config();
    accept(config, [["notify-keyspace-events", "AKn"]]);
    const observed: string[] = [];
    config.watch("notify-keyspace-events", (classes) => observed.push(classes));
    accept(config, [["notify-keyspace-events", "AK"]]);
    expect(observed.map((classes) => classes.includes("n"))).toEqual([true, false]);
  });

  test("an announced address may be an IP address, a hostname or empty, but may not contain a comma", () => {
    const config = new Config();
    for (const ip of ["10.0.0.9", "fe80::1%eth0", "node_1.example-net", ""]) {
      accept(config, [
        ["cluster-announce-ip", ip],
        ["replica-announce-ip", ip],
      ]);
    }
    expect(refused(config, ["cluster-announce-ip", "a,b"])).toEqual(["cluster-announce-ip", ADDRESS_ERROR]);
  });

  test.each([
    ["KEA", "AKE"],
    ["$lg", "g$l"],
    ["gA", "A"],
    ["gxE", "gxE"],
    ["nmKE", "nKEm"],
    ["md", "dm"],
    ["KAn", "AK"],
  ])("event classes %s print as %s", (given, shown) => {
    expect(DIRECTIVES["notify-keyspace-events"].kind.parse([given]).text).toBe(shown);
  });

  test("setting client-output-buffer-limit leaves the other client classes unchanged", () => {
    const config = new Config();
    accept(config, [["client-output-buffer-limit", "normal 1mb 0 60 replica 2mb 1kb 1"]]);
    expect(config.text("client-output-buffer-limit")).toBe(
      "normal 1048576 0 60 slave 2097152 1024 1 pubsub 33554432 8388608 60",
    );
  });
});

describe("CONFIG REWRITE", () => {
  test.each(['a"b', "a'b", "a\r\nport", "a\tb", "a\\", "#a", "\xff", "a\nb c'"])(
    "the value %j is read back unchanged",
    (value) => {
      const names = ["cluster-bus-secret", "requirepass", "masterauth", "masteruser"] as const;
      const config = new Config();
      accept(
        config,
        names.map((name) => [name, value]),
      );
      const again = fromFile(rewriteConfiguration("", config));
      expect(names.map((name) => again.value(name))).toEqual(names.map((name) => config.value(name)));
    },
  );

  test("existing lines are updated in place, comments are kept, and new lines follow the marker", () => {
    const old = '# mine\nport 1\n\n  slave-priority 100 \n# pass\nrequirepass "x"\nunknown thing\nport 2\n';
    const config = fromFile(old.replace("unknown thing\n", ""));
    accept(config, [
      ["replica-priority", "9"],
      ["maxmemory", "1gb"],
      ["masterauth", 'p"w'],
    ]);
    const once = rewriteConfiguration(old, config);
    expect(once).toBe(
      '# mine\nport 2\n\nreplica-priority 9\n# pass\nrequirepass "x"\nunknown thing\n' +
        '# Generated by CONFIG REWRITE\nmaxmemory 1gb\nmasterauth "p\\"w"\n',
    );
    expect(rewriteConfiguration(once, config)).toBe(once);
  });

  test("a rewrite that includes defaults, as DEBUG requests it, reads back to the same values", () => {
    const config = fromFile("port 7\nmaxmemory 1gb\n");
    const whole = rewriteConfiguration("", config, { includesDefaults: true });
    expect(whole).toContain("\ntimeout 0\n");
    const again = fromFile(whole);
    expect([...again.get(["*"])]).toEqual([...config.get(["*"])]);
  });

  test("a sentinel listens on all interfaces in protected mode, and its rewritten file keeps that", () => {
    const sentinel = new Config("x", []);
    expect([sentinel.text("bind"), sentinel.flag("protected-mode")]).toEqual(["* -::*", true]);
    expect(rewriteConfiguration("", sentinel)).not.toContain("protected-mode no");
  });

  test("a sentinel, or a node started as redis-server, also writes values that equal slotmesh's usual default", () => {
    const sentinel = new Config("x", []);
    sentinel.load("port", ["6379"]);
    expect(rewriteConfiguration("", sentinel)).toContain("port 6379\n");
    const server = new Config("x", undefined, "./redis-server");
    expect(rewriteConfiguration("", server)).toContain("cluster-enabled no\n");
    server.load("cluster-enabled", ["yes"]);
    expect(rewriteConfiguration("", server)).toContain("cluster-enabled yes\n");
  });

  test("a directive that an included file also sets is written after the include, so that it takes precedence", () => {
    const main = "hz 20\ntimeout 1\nsave 5 5\ninclude x.conf\nmaxclients 9\n";
    const files = { "x.conf": "hz 30\nmaxclients 8\nsave 6 6\nmaxmemory 1gb" };
    const config = start(["c.conf"], { "c.conf": main, ...files });
    accept(config, [
      ["hz", "40"],
      ["maxmemory", "0"],
      ["maxclients", "10"],
    ]);
    const rewritten = rewriteConfiguration(main, config);
    expect(rewritten).toStartWith("timeout 1\ninclude x.conf\nmaxclients 10\n# Generated");
    const again = start(["c.conf"], { "c.conf": rewritten, ...files });
    expect([...again.get(["*"])]).toEqual([...config.get(["*"])]);
    expect(rewriteConfiguration(rewritten, again)).toBe(rewritten);
  });

  test.each<[string, [string, string][], string]>([
    ["", [], "yes"],
    ['save ""', [], "no"],
    ['save ""\nsave 60 1', [], "yes"],
    ['appendonly yes\nsave ""', [], "yes"],
    ["appendonly no\nsave 60 1", [], "no"],
    ["", [["save", ""]], "yes"],
    ['save ""', [["save", "60 1"]], "no"],
    ['save ""', [["appendonly", "yes"]], "yes"],
  ])("%j and CONFIG SET %j give appendonly %s, also after a restart", (main, pairs, expected) => {
    const config = start(["c.conf"], { "c.conf": main });
    accept(config, pairs);
    const again = start(["c.conf"], { "c.conf": rewriteConfiguration(main, config) });
    expect([config.text("appendonly"), again.text("appendonly")]).toEqual([expected, expected]);
  });

  test("replicaof is written only outside cluster mode, because in cluster mode nodes.conf records the master", () => {
    const config = start(["--cluster-enabled", "no"]);
    config.recordMaster({ host: "a b", port: 7 });
    expect(config.text("replicaof")).toBe("a b 7");
    expect(rewriteConfiguration("slaveof x 1\n", config)).toStartWith('replicaof "a b" 7\n');
    config.recordMaster(undefined);
    expect(rewriteConfiguration("slaveof x 1\n", config)).not.toContain("of ");
    const member = new Config();
    member.recordMaster({ host: "10.0.0.1", port: 7 });
    expect(rewriteConfiguration("", member)).not.toContain("replicaof");
  });

  test("a rewritten file reads back to the same values", () => {
    const config = new Config();
    accept(config, [
      ["client-output-buffer-limit", "pubsub 1mb 1kb 9"],
      ["requirepass", "a b\n\xff'\"\\"],
      ["latency-tracking-info-percentiles", ""],
      ["cluster-node-timeout", "9007199254740993"],
    ]);
    const again = fromFile(rewriteConfiguration("", config));
    expect([...again.get(["*"])]).toEqual([...config.get(["*"])]);
  });
});
