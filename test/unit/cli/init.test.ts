// The files of `slotmesh init`. Every name has an address, so that no test asks a DNS server.
import { beforeAll, expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { appendFileSync, cpSync, existsSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Flags } from "../../../src/cli/command-line/flags.ts";
import { folderOf, type InitPlan, planText, readPlan } from "../../../src/cli/init/plan.ts";
import { configure } from "../../../src/config/start.ts";
import { escapePattern } from "../../../src/io/glob.ts";
import { digest } from "../../../src/io/hash.ts";
import { fileScope } from "../../support/cleanup.ts";
import { filesIn, mustInit, runInit } from "../../support/deploy/init.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const HOSTS = ["--hosts", "a=127.0.0.11+::1,b=127.0.0.12,c=127.0.0.13", "--names", "cache.test"];
let original: string;
let firstOutput: string;
let before: Record<string, string>;

beforeAll(async () => {
  original = join(tempDir(scope), "cluster");
  firstOutput = await mustInit(original, ...HOSTS);
  before = filesIn(original);
});

function copy(): string {
  const directory = tempDir(scope);
  cpSync(original, directory, { recursive: true });
  return directory;
}

const changedIn = (directory: string): string[] =>
  Object.entries(filesIn(directory)).flatMap(([name, text]) => (before[name] === text ? [] : name));
const planOf = (text: string, earlier?: InitPlan): InitPlan =>
  readPlan(new Flags("init", text.split(/\s/)), earlier);

test("a host's certificate has its names and addresses", () => {
  const certificate = new X509Certificate(before["hosts/a/node.crt"]!);
  expect(certificate.verify(new X509Certificate(before["ca.crt"]!).publicKey)).toBe(true);
  expect(["a", "cache.test", "b"].map((name) => certificate.checkHost(name))).toEqual([
    "a",
    "cache.test",
    undefined,
  ]);
  expect(["127.0.0.11", "::1"].map((ip) => certificate.checkIP(ip))).toEqual(["127.0.0.11", "::1"]);
});

test("secrets are private, and neither a host nor the output gets the operator's", () => {
  const secretFiles = Object.keys(before).filter((name) => !/\.(crt|lock)$/.test(name));
  for (const name of ["", "hosts/a", ...secretFiles])
    expect(statSync(join(original, name)).mode & 0o077).toBe(0);
  const shipped = firstOutput + Object.values(filesIn(join(original, "hosts"))).join();
  for (const name of ["ca.key", "admin.password", "app.password"])
    expect(shipped).not.toContain(before[name]!.trim());
  expect(before["users.acl"]).not.toContain(">");
});

test("a repeated run changes nothing, and needs neither the CA's key nor the passwords", async () => {
  const directory = copy();
  for (const name of ["ca.key", "admin.password"]) rmSync(join(directory, name));
  expect(await mustInit(directory, ...HOSTS)).toContain("is up to date");
  expect(changedIn(directory)).toEqual([]);
});

test("only a new cluster gets pinned databases", async () => {
  const line = "cluster-pinned-databases yes\n";
  expect(before["hosts/a/shared.conf"]).toContain(line);
  const directory = copy();
  writeFileSync(join(directory, "shared.conf"), before["shared.conf"]!.replace(line, ""));
  expect(firstOutput).toContain('@a:6379/1"\n');
  expect(await mustInit(directory, "--hosts", "d=127.0.0.14")).toContain('@a:6379"\n');
  expect(Object.values(filesIn(directory)).join()).not.toContain(line);
});

test("--renew replaces only the hosts' certificates", async () => {
  const directory = copy();
  expect(await mustInit(directory, "--renew", "--days", "10")).toContain(
    "hosts/b/node.crt b:/etc/slotmesh/\n",
  );
  expect(changedIn(directory)).toEqual(["a", "b", "c"].map((host) => `hosts/${host}/node.crt`));
  const [old, renewed] = [before, filesIn(directory)].map(
    (files) => new X509Certificate(files["hosts/a/node.crt"]!),
  );
  expect(renewed!.subjectAltName).toBe(old!.subjectAltName!);
  expect(Math.round((Date.parse(renewed!.validTo) - Date.now()) / 86_400_000)).toBe(10);
});

test("an added host gets the current users and settings, and the other hosts keep their own", async () => {
  const directory = copy();
  const additions = {
    "users.acl": "user reader on >secret ~* +@read\n",
    "shared.conf": "maxclients 99\n",
    "hosts/a/slotmesh.conf": "availability-zone east\n",
    "admin.profile": "sni cache.test",
  };
  for (const [name, text] of Object.entries(additions)) appendFileSync(join(directory, name), text);
  const output = await mustInit(directory, "--hosts", "d=127.0.0.14");
  expect(output.match(/--bind.*/g)).toEqual([
    "--bind d --port 7000 --peers a:7000,b:7000,c:7000,d:7000 --proxy-port 6379",
  ]);
  const files = filesIn(directory);
  expect(files["hosts/d/users.acl"]).toEndWith(additions["users.acl"]);
  expect(files["hosts/d/shared.conf"]).toBe(before["shared.conf"] + additions["shared.conf"]);
  expect(files["hosts/a/slotmesh.conf"]).toEndWith("east\n");
  expect(files["admin.profile"]).toEndWith("address c:7000\nsni cache.test\naddress d:7000\n");
  expect(changedIn(directory).filter((name) => /\.(key|crt)$/.test(name))).toEqual([
    "hosts/d/ca.crt",
    "hosts/d/node.crt",
    "hosts/d/node.key",
  ]);
});

test.each([
  ["ca.crt", /^(init\.lock|ca\.key)$/],
  ["users.acl", /^(init\.lock|ca\..*|shared\.conf|.*\.password)$/],
  ["hosts/b/node.crt", /^(?!init\.flags|admin\.profile|hosts\/c|hosts\/b\/(?!node\.key))/],
])("a run that was interrupted at %s is completed with the same secrets", async (unfinished, finished) => {
  const directory = copy();
  if (!unfinished.startsWith("hosts")) rmSync(join(directory, "hosts"), { recursive: true });
  for (const name of Object.keys(before))
    if (!finished.test(name)) rmSync(join(directory, name), { force: true });
  writeFileSync(join(directory, unfinished), "");
  expect((await mustInit(directory, ...HOSTS)).replaceAll(directory, original)).toBe(firstOutput);
  expect(Object.keys(filesIn(directory))).toEqual(Object.keys(before));
  expect(changedIn(directory).filter((name) => finished.test(name))).toEqual([]);
});

test.each([
  ["ca.key", "", "ca.key is missing"],
  ["ca.crt", "text", "ca.crt is not a certificate"],
  ["shared.conf", "", "shared.conf is missing"],
  ["users.acl", "user node on +nonsense\n", "users.acl:1"],
  ["users.acl", "user node on >other\n", "rejects the masteruser"],
])("a run stops if %s contains %j", async (name, text, message) => {
  const directory = copy();
  writeFileSync(join(directory, name), text);
  expect(await runInit(directory, "--renew")).toMatchObject({
    code: 1,
    output: expect.stringContaining(message),
  });
  expect(changedIn(directory)).toEqual([name]);
});

test("a cluster that redirects to names refuses a host without one", async () => {
  const directory = copy();
  expect((await runInit(directory, "--hosts", "127.0.0.14")).output).toContain("needs a name");
  expect(changedIn(directory)).toEqual([]);
});

test("a directory works although its name looks like a pattern", async () => {
  const directory = join(tempDir(scope), "cluster\\ [new]");
  await mustInit(directory, ...HOSTS);
  const config = configure([escapePattern(join(directory, "hosts/a/slotmesh.conf")), "--tls-port 7000"]);
  expect(config.text("aclfile")).toBe(join(directory, "hosts/a/users.acl"));
  expect(filesIn(directory)["users.acl"]).toContain(digest("sha256", config.text("masterauth")));
});

test("a directory with other files stays as it is, and invalid flags create none", async () => {
  const directory = tempDir(scope);
  writeFileSync(join(directory, "users.acl"), "own");
  expect((await runInit(directory, ...HOSTS)).output).toContain("name a new directory");
  expect((await runInit(join(directory, "new"), "--renew")).output).toContain("needs --hosts");
  expect([filesIn(directory), existsSync(join(directory, "new"))]).toEqual([{ "users.acl": "own" }, false]);
});

test("the saved flags give the same plan, also together with the original ones", () => {
  const flags = "--hosts A:7100,a:7200,b=127.0.0.12,[::1]:7100 --names x,y --kubernetes shop";
  const plan = planOf(flags);
  expect(plan.hosts.map((host) => folderOf(plan, host))).toEqual([
    "hosts/a",
    "hosts/a+7200",
    "hosts/b+7000",
    "hosts/__1",
  ]);
  expect(planOf(planText(plan))).toEqual(plan);
  expect(planOf(flags, plan)).toEqual(plan);
});

test.each(["../a", "-a", "a;b", "*", "0.0.0.0", "::", "7000", "1.2.3", "a:0", "a:60000", "a=b", "a=", ","])(
  "rejects the hosts %s",
  (list) => expect(() => planOf(`--hosts=${list}`)).toThrow("see slotmesh init --help"),
);

test("the proxies of hosts on one machine avoid the ports of their nodes", async () => {
  const output = await mustInit(copy(), "--hosts", "a:7002=127.0.0.11,a:7004=127.0.0.11,d:7002=127.0.0.14");
  expect(output.match(/(?<=--peers .* --proxy-port )\d+/g)).toEqual(["6381", "6383", "6381"]);
  const descending = await mustInit(copy(), "--hosts", "d:7004=127.0.0.14,d:7002=127.0.0.14");
  expect(descending.match(/(?<=--peers .* --proxy-port )\d+/g)).toEqual(["6383", "6381"]);
});

test("a later host does not change the proxy of an earlier one", async () => {
  const directory = join(tempDir(scope), "cluster");
  expect(await mustInit(directory, "--hosts", "d:7100=127.0.0.14")).toContain("@d:6479");
  expect(await mustInit(directory, "--hosts", "d:7010=127.0.0.14", "--app", "shop=2")).toContain("@d:6479");
});

test("--app adds a confined user once, and keeps the file's other lines", async () => {
  const directory = copy();
  const edited = before["users.acl"]!.trimEnd().replaceAll("\n", "\r\n");
  writeFileSync(join(directory, "users.acl"), edited);
  const output = await mustInit(directory, "--app", "shop=1,blog=15");
  const files = filesIn(directory);
  const shop = `user shop on #${digest("sha256", files["shop.password"]!.trim())} db=1 `;
  expect(files["hosts/a/users.acl"]).toStartWith(`${edited}\r\n${shop}`);
  expect(output).toMatch(/slotmesh acl apply .*users\.acl/);
  expect(output).toMatch(/rediss:\/\/blog:\$\(cat .*blog\.password\)@a:6379\/15"/);
  await mustInit(directory, "--app", "shop=1");
  expect(filesIn(directory)).toEqual(files);
});

test.each([
  ["shop=0", "a database from 1 up"],
  ["../shop=1", "a name and a database"],
  ["shop=1,shop=2", "names shop twice"],
  ["shop=1,blog=16", "more than 16 databases"],
  ["shop=1,admin=2", "the user admin exists"],
])("--app %s changes nothing", async (list, message) => {
  const directory = copy();
  await expect(mustInit(directory, "--app", list)).rejects.toThrow(message);
  expect(changedIn(directory)).toEqual([]);
});
