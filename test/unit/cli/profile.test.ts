// Connection profiles: their syntax, what overrides them, where their password may go, and the choice of a host.
import { expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { type CommandName, commandEntries } from "../../../src/cli/command-line/commands.ts";
import { readEntries, readEntry, readServer } from "../../../src/cli/command-line/connection.ts";
import { Flags } from "../../../src/cli/command-line/flags.ts";
import { withProfileAddress } from "../../../src/cli/copy/arguments.ts";
import { readPlaces } from "../../../src/cli/copy/verify.ts";
import { readBackend } from "../../../src/cli/rest/options.ts";
import { addressText } from "../../../src/client/address.ts";
import type { Target } from "../../../src/client/resp-client.ts";
import { fileScope } from "../../support/cleanup.ts";
import { freePortRun } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const CA = new TestCa(tempDir(scope)).issue().pem.ca;

function profileWith(text: string): string {
  const directory = tempDir(scope);
  for (const [name, content] of Object.entries({ profile: text, "ca.crt": CA, "pass word": "secret\n" }))
    writeFileSync(join(directory, name), content);
  return join(directory, "profile");
}

const PROFILE = profileWith(
  '# text\n\naddress a:7000\r\naddress b:7100\ntls yes\ncacert ca.crt\nuser admin\npass-file "pass word"\n',
);
const flagsOf = (command: CommandName, text = "", profile = PROFILE): Flags =>
  new Flags(command, ["--profile", profile, ...text.split(" ").filter(Boolean)]);
const summaryOf = (target: Target): string =>
  [
    addressText(target),
    target.username,
    target.password && Buffer.from(target.password as Uint8Array),
    target.tls && "tls",
  ]
    .filter(Boolean)
    .join(" ");

test("every subcommand with login flags accepts a profile", () => {
  const withFlag = (flag: string): string[] =>
    commandEntries.flatMap(([name, { flags = {} }]) => (flag in flags ? name : []));
  expect(withFlag("profile")).toEqual(withFlag("pass"));
});

test.each([
  ["", ["a:7000 admin secret tls", "b:7100 admin secret tls"]],
  ["b:7100", ["b:7100 admin secret tls"]],
  ["--host b", ["b:7100 admin secret tls"]],
  ["--port 1 --pass own", ["127.0.0.1:1 admin own tls"]],
  ["c:1 --pass own", ["c:1 admin own tls"]],
  ["a:7000 --user admin", ["a:7000 admin secret tls"]],
  ["c:1 --user app --pass own", ["c:1 app own tls"]],
])("the arguments '%s' override the profile", (text, expected) => {
  const flags = flagsOf("status", text);
  expect(readEntries(flags, flags.words[0]).map(summaryOf)).toEqual(expected);
});

test("the profile's password reaches no source, no other user and no connection without TLS", () => {
  const flags = flagsOf("import");
  expect(summaryOf(readServer(flags, "a:7000", "source-"))).toBe("a:7000");
  expect(summaryOf(readServer(flags, "redis://c:1"))).toBe("c:1");
  expect(summaryOf(readServer(flags, "rediss://:own@c:1"))).toBe("c:1 own tls");
  expect(summaryOf(readServer(flagsOf("import", "--user app"), "c:1"))).not.toContain("secret");
  const sidesOf = (first: string): string[] =>
    readPlaces(flagsOf("verify"), first, "a:7000").map((place) =>
      "server" in place ? summaryOf(place.server) : "",
    );
  expect(sidesOf("c:1")).toEqual(["c:1", "a:7000 admin secret tls"]);
  expect(sidesOf("b:7100")[0]).toBe("b:7100 admin secret tls");
});

test.each<[string, () => unknown]>([
  ["an address", () => readEntries(flagsOf("status"), "c:1")],
  [
    "another port of a listed host, without TLS,",
    () => readEntries(flagsOf("status", "", profileWith("address a:7000\npass secret")), "a:7001"),
  ],
  ["--host", () => readEntries(flagsOf("status", "--host c"))],
  ["--port", () => readEntries(flagsOf("status", "--port 1"))],
  ["the target of a copy", () => readServer(flagsOf("import"), "rediss://c:1")],
  ["a further address of rest", () => readBackend(flagsOf("rest", "a:7000 c:1"))],
])("the profile's password does not go to %s that it does not list", (_, read) =>
  expect(read).toThrow("does not list"),
);

test("a profile with TLS applies to every port of a listed host", () => {
  expect(readEntries(flagsOf("status"), "a:7001").map(summaryOf)).toContain("a:7001 admin secret tls");
});

test("a profile without addresses applies to any", () => {
  expect(summaryOf(readServer(flagsOf("import", "", profileWith("pass secret")), "c:1"))).toBe("c:1 secret");
});

test("paths are relative to the profile, also through a symbolic link", () => {
  const link = join(tempDir(scope), "link");
  symlinkSync(PROFILE, link);
  expect(readEntries(flagsOf("status", "", link))[0].tls?.settings.caCertFile).toEndWith(
    join(dirname(PROFILE), "ca.crt"),
  );
});

test.each([
  ["blank lines", Buffer.from("secret\r\n\r\n  ")],
  ["a byte order mark", Buffer.from("\ufeffsecret")],
])("a pass-file may have %s", (_, content) => {
  const profile = profileWith("address a:1\npass-file saved");
  writeFileSync(join(dirname(profile), "saved"), content);
  expect(readEntries(flagsOf("status", "", profile)).map(summaryOf)).toEqual(["a:1 secret"]);
});

test("a pass-file in UTF-16 is refused", () => {
  const profile = profileWith("address a:1\npass-file saved");
  writeFileSync(join(dirname(profile), "saved"), "\ufeffsecret\r\n", "utf16le");
  expect(() => readEntries(flagsOf("status", "", profile)).map(summaryOf)).toThrow(/pass-file.*UTF-16/);
});

test("rest gets all addresses", () =>
  expect(readBackend(flagsOf("rest")).addresses.map(addressText)).toEqual(["a:7000", "b:7100"]));

test.each([
  ["backup", "new/dir", "a:1 new/dir"],
  ["backup", "c:1", "c:1"],
  ["restore", "some/dir", "some/dir a:1"],
  ["restore", "some/dir c:1", "some/dir c:1"],
  ["import", "c:1", "c:1 a:1"],
  ["verify", "c:1", "c:1 a:1"],
] as const)("%s %s has the arguments %s", async (command, text, expected) => {
  const words = await withProfileAddress(command, flagsOf(command, text, profileWith("address a:1\n")));
  expect(words.join(" ")).toBe(expected);
});

test.each([
  ["secret", "line 1: expected a setting and one value"],
  ["user a\npass two secret", "line 2: expected a setting and one value"],
  ['pass "secret', "line 1"],
  ["address redis://:secret@a:1", "must be host:port"],
  ["tls secret", "yes or no"],
  ["cacert ca.crt", "needs the line 'tls yes'"],
  ["tls yes\ncacert missing", "profile: cacert: "],
  ["# secret\n", "is empty"],
  ["pass-file missing", "cannot read the pass-file"],
])("rejects the profile %j without quoting it", (text, message) => {
  const read = (): unknown => readEntries(flagsOf("status", "", profileWith(text)));
  expect(read).toThrow(message);
  expect(read).not.toThrow("secret");
});

const INFOS = {
  empty: "cluster_state:fail\r\ncluster_known_nodes:1\r\n",
  minority: "cluster_state:fail\r\ncluster_known_nodes:6\r\n",
  working: "cluster_state:ok\r\ncluster_known_nodes:6\r\n",
  foreign: "cluster_state:ok\r\ncluster_known_nodes:6\r\n",
};
type Kind = keyof typeof INFOS | "down" | "stalled";

/** The reply to CLUSTER NODES: the host's own node, and one that all hosts of its cluster know. */
const nodesOf = (kind: Kind, index: number): string =>
  `${String(index).repeat(40)} :0@0 myself,master - 0 0 0 connected\n` +
  `${(kind === "foreign" ? "f" : "a").repeat(40)} :0@0 master - 0 0 0 connected\n`;

/** Starts a mock of each kind, and returns the kind that a subcommand would connect to. */
async function chosenOf(kinds: readonly Kind[]): Promise<Kind | undefined> {
  const first = await freePortRun(kinds.length);
  for (const [i, kind] of kinds.entries()) {
    if (kind === "down") continue;
    const server = createServer((socket) =>
      socket
        .on("error", () => {})
        .on("data", (chunk) => {
          if (kind === "stalled") return;
          for (const request of String(chunk).split(/^\*/m).slice(1)) {
            const text = request.includes("NODES") ? nodesOf(kind, i) : INFOS[kind];
            socket.write(`$${text.length}\r\n${text}\r\n`);
          }
        }),
    );
    await new Promise<void>((resolve) => server.listen(first + i, "127.0.0.1", resolve));
    scope.defer(() => void server.close());
  }
  const profile = profileWith(kinds.map((_, i) => `address 127.0.0.1:${first + i}\n`).join(""));
  return kinds[(await readEntry(flagsOf("status", "", profile))).port - first];
}

test.each<[Kind[], Kind]>([
  [["down", "working"], "working"],
  [["stalled", "minority", "working"], "working"],
  [["empty", "down", "minority"], "minority"],
  [["down", "empty"], "empty"],
  [["foreign", "working", "working"], "working"],
  [["foreign", "minority", "minority"], "minority"],
  [["empty", "empty", "minority"], "minority"],
])("of the hosts %j, chooses the %s one", async (kinds, expected) =>
  expect(await chosenOf(kinds)).toBe(expected),
);

test("names every host if none answers", async () => {
  await expect(chosenOf(["down", "down"])).rejects.toThrow(
    /^no host of the profile answers:(\n .*refused){2}$/,
  );
});
