// Tests openServer while other programs delete, replace or copy its whole directory.
import { expect, test } from "bun:test";
import * as fs from "node:fs";
import { openServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Opener } from "../../../support/embed/opener.ts";
import { eventually } from "../../../support/eventually.ts";
import { command } from "../../../support/persistence/disks.ts";
import { freePort } from "../../../support/ports.ts";
import { variants } from "../../../support/repetitions.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const newOptions = async () => ({ dir: `${tempDir(scope)}/data`, port: await freePort() });

async function freeze({ child }: Opener) {
  child.kill("SIGSTOP");
  await eventually(() => fs.readFileSync(`/proc/${child.pid}/stat`, "latin1").includes(") T "));
}

const DAMAGES: [name: string, script: string][] = [
  ["the directory is deleted", "rm -r $0"],
  ["its files are deleted", "rm -r $0/*"],
  ["an older copy replaces the directory", "rm -r $0 && mv $0.copy $0"],
];

test.each(variants(DAMAGES, 0, 2))(
  "if %s, a new process waits for the running server's data",
  async (_, script) => {
    const options = await newOptions();
    const owner = new Opener(scope, options);
    await owner.url;
    fs.cpSync(options.dir, `${options.dir}.copy`, { recursive: true });
    await owner.command("SET", "key", "value");
    await freeze(owner);
    await command("sh", "-c", script, options.dir);
    await expect(openServer({ dir: options.dir, timeoutMs: 100 })).rejects.toThrow(
      `process ${owner.child.pid} has`,
    );
    const opening = openServer({ dir: options.dir });
    owner.child.kill("SIGCONT");
    await using second = await opening;
    expect([second.url, await second.command("GET", "key")]).toEqual([await owner.url, "value"]);
    await owner.finish();
    expect(await second.command("GET", "key")).toBe("value");
  },
);

test("a second process joins after a copy has replaced the directory", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options);
  await owner.url;
  fs.cpSync(options.dir, `${options.dir}.new`, { recursive: true });
  await owner.command("SET", "key", "value");
  // A server that sees the gap between the renames restarts from the files.
  await freeze(owner);
  fs.renameSync(options.dir, `${options.dir}.old`);
  fs.renameSync(`${options.dir}.new`, options.dir);
  owner.child.kill("SIGCONT");
  await eventually(() => fs.readFileSync(`${options.dir}/node.log`, "utf8").includes(".ref was replaced"));
  await owner.command("PING");
  const second = new Opener(scope, options);
  expect(await second.servingPid()).toBe(owner.child.pid);
  await owner.finish();
  expect(await second.command("GET", "key")).toBe("value");
  await second.finish();
});

test.each([
  ["a backup that is moved to the deleted directory is served", "mv $1 $0", "backup"],
  [
    "an incomplete copy in the deleted directory is overwritten",
    "cp -a $1 $0 && rm $0/*/*.incr.aof",
    "newer",
  ],
])("%s", async (_, script, value) => {
  const [options, backup] = [await newOptions(), await newOptions()];
  {
    await using server = await openServer(backup);
    await server.command("SET", "key", "backup");
  }
  const owner = new Opener(scope, options);
  await owner.command("SET", "key", "newer");
  await freeze(owner);
  await command("sh", "-c", `rm -r $0 && ${script}`, options.dir, backup.dir);
  owner.child.kill("SIGCONT");
  const entry = `open-${owner.child.pid}-`;
  await eventually(() =>
    fs.readdirSync(`${options.dir}/open-server.lock`).some((name) => name.startsWith(entry)),
  );
  await owner.finish();
  await using server = await openServer(options);
  expect(await server.command("GET", "key")).toBe(value);
});

test("the path of a moved directory opens while the serving process's application is blocked", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options);
  await owner.url;
  const wait = `console.log("blocked"); while (!process.getBuiltinModule("node:fs").existsSync("${options.dir}.done"));`;
  const blocked = owner.evaluate(`(() => { ${wait} return server.close() })()`);
  await owner.child.waitForOutput("blocked");
  fs.renameSync(options.dir, `${options.dir}.old`);
  await using server = await openServer({ dir: options.dir, port: await freePort() });
  expect(await server.command("DBSIZE")).toBe(0);
  fs.writeFileSync(`${options.dir}.done`, "");
  await blocked;
  await owner.finish();
});

test("settings last through the deletion of the directory while a process has it open", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options);
  await owner.command("CONFIG", "SET", "hz", 20);
  const waiting = new Opener(scope, options);
  await waiting.url;
  await Promise.all([freeze(owner), freeze(waiting)]);
  fs.rmSync(options.dir, { recursive: true });
  owner.child.kill("SIGCONT");
  await eventually(() => fs.existsSync(`${options.dir}/open-server.json`));
  await owner.finish();
  await using next = await openServer(options);
  expect(await next.command("CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
  waiting.child.kill("SIGCONT");
  await waiting.finish();
});

test("a snapshot with the same inode numbers gets its own server", async () => {
  const [options, snapshot] = [await newOptions(), await newOptions()];
  await using original = await openServer(options);
  await original.command("SET", "key", "value");
  fs.cpSync(options.dir, snapshot.dir, { recursive: true });
  // The content of an entry overrides the inode number in its name.
  const folder = `${snapshot.dir}/open-server.lock`;
  for (const name of fs.readdirSync(folder))
    fs.writeFileSync(`${folder}/${name}`, fs.statSync(snapshot.dir).ino.toString(16));
  await using copy = await openServer(snapshot);
  expect([copy.port, await copy.command("GET", "key")]).toEqual([snapshot.port, "value"]);
});
