// Tests the files that `bun run release` writes. A soak builds every target; otherwise only this system's.
import { beforeAll, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import manifest from "../../../package.json" with { type: "json" };
import { releaseNotes } from "../../../src/tooling/release/changelog.ts";
import { type Target, TARGETS } from "../../../src/tooling/targets.ts";
import { fileScope } from "../../support/cleanup.ts";
import {
  INSTALL_MS,
  linkIoredis,
  NODE_ONLY,
  runsReadmeExamples,
  servesCluster,
  succeeds,
} from "../../support/install/installs.ts";
import { writeFiles } from "../../support/install/linked-project.ts";
import { expectNotices } from "../../support/install/notices.ts";
import { freePort } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { IS_LONG_RUN, variants } from "../../support/repetitions.ts";
import { redisCli, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const OUT = `${tempDir(scope)}/release`;
const RELEASE = [process.execPath, `${ROOT}src/tooling/release/index.ts`];
const NAME = `slotmesh-${manifest.version}`;
const REPOSITORY = "https://example.invalid/slotmesh.git";
const OWN_TARGET = `${process.platform}-${process.arch}` as Target;
const targets = TARGETS.filter((target) => IS_LONG_RUN || target === OWN_TARGET);

/** The first bytes of each kind of executable, and the name of its dynamic loader or of a system library. */
const FORMATS: Record<Target, readonly [magic: string, text: string]> = {
  "linux-x64": ["7f454c46", "/ld-linux-x86-64.so"],
  "linux-arm64": ["7f454c46", "/ld-linux-aarch64.so"],
  "linux-x64-musl": ["7f454c46", "/ld-musl-x86_64.so"],
  "linux-arm64-musl": ["7f454c46", "/ld-musl-aarch64.so"],
  "darwin-x64": ["cffaedfe07000001", "/usr/lib/dyld"],
  "darwin-arm64": ["cffaedfe0c000001", "/usr/lib/dyld"],
  "windows-x64": ["4d5a", "ntdll.dll"],
};

beforeAll(async () => {
  const options = [
    "--out",
    OUT,
    "--repository",
    REPOSITORY,
    ...targets.map((target) => `--target=${target}`),
  ];
  // The default compression of an executable takes longer than its build.
  await succeeds(["env", "GZIP=-1", ...RELEASE, ...options], ROOT);
}, INSTALL_MS);

test("the checksums cover the tarball and every archive", async () => {
  const files = [`${NAME}.tgz`, ...targets.map((target) => `${NAME}-${target}.tar.gz`)];
  expect(readdirSync(OUT).toSorted()).toEqual(
    [...files, "NOTES.md", "SHA256SUMS", "prebuilt.git"].toSorted(),
  );
  expect(await succeeds(["env", "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS"], OUT)).toBe(
    files.map((file) => `${file}: OK\n`).join(""),
  );
});

const SOURCES: [name: string, source: string][] = [
  ["the tarball", `${OUT}/${NAME}.tgz`],
  ["the prebuilt git tree", `git+file://${OUT}/prebuilt.git#prebuilt-${manifest.version}`],
];

// package.test.ts also installs a tarball.
test.each(variants(SOURCES, 1))(
  "%s installs with scripts disabled, and runs the README's examples",
  async (_, source) => {
    const project = tempDir(scope);
    writeFiles(project, { "package.json": "{}" });
    const options = ["--ignore-scripts", "--allow-git=root", "--no-audit", "--offline"];
    await succeeds([...NODE_ONLY, "npm", "install", ...options, source], project);
    const installed = JSON.parse(readFileSync(`${project}/node_modules/slotmesh/package.json`, "utf8"));
    expect(installed).not.toHaveProperty("scripts");
    expect(installed.repository.url).toBe(`git+${REPOSITORY}`);
    const files = new Bun.Glob("**").scanSync({ cwd: `${project}/node_modules/slotmesh`, dot: true });
    const packed = (await succeeds(["tar", "-tzf", `${NAME}.tgz`], OUT)).match(/(?<=^package\/).+/gm)!;
    expect(new Set(files)).toEqual(new Set(packed));
    linkIoredis(project);
    await runsReadmeExamples(project, (file) => succeeds([...NODE_ONLY, "node", file], project));
    const printed = await succeeds([...NODE_ONLY, "node_modules/.bin/slotmesh", "--version"], project);
    expect(printed).toStartWith(`slotmesh ${manifest.version} `);
  },
  INSTALL_MS,
);

/** cross-spawn and its dependencies. The bundler drops them from an executable for another system. */
const WINDOWS_ONLY = /\/(cross-spawn|path-key|shebang-command|shebang-regex)$/;

async function runsWithoutOtherFiles(executable: string, cwd: string): Promise<void> {
  const port = await freePort();
  const server = spawn(scope, ["env", "-i", executable, "server", "--port", String(port)], { cwd });
  await server.waitForOutput("Ready to accept connections");
  expect(await redisCli(["-c", "-p", port, "set", "key", "value"])).toBe("OK\n");
  await server.stop();
  await servesCluster(scope, [executable], cwd);
  await succeeds([executable, "run", "--", "sh", "-c", 'redis-cli -e -u "$REDIS_URL" ping'], cwd);
}

test.each(targets)(
  "the archive for %s has an executable for that system, and the notices",
  async (target) => {
    const dir = tempDir(scope);
    const archive = `${OUT}/${NAME}-${target}.tar.gz`;
    const listing = await succeeds(
      ["tar", "--numeric-owner", "-xvvzf", archive, "--strip-components=1"],
      dir,
    );
    expect(listing).toMatch(/^(\S+ 0\/0 .*\n)+$/);
    const program = target === "windows-x64" ? "slotmesh.exe" : "slotmesh";
    expect(readdirSync(dir).toSorted()).toEqual(["LICENSE", "THIRD-PARTY-NOTICES.txt", program]);
    const bytes = readFileSync(`${dir}/${program}`);
    const [magic, text] = FORMATS[target];
    expect(bytes.toString("hex", 0, magic.length / 2)).toBe(magic);
    expect(bytes.includes(text)).toBe(true);
    // Only Windows needs cross-spawn, so this shows that the code was bundled for the target.
    const notices = readFileSync(`${dir}/THIRD-PARTY-NOTICES.txt`, "utf8");
    expect(notices.includes("\ncross-spawn ")).toBe(target === "windows-x64");
    if (target !== OWN_TARGET) return;
    expect(expectNotices(dir, WINDOWS_ONLY)).toContain("JavaScriptCore");
    expect(bytes.includes("isexe")).toBe(false);
    await runsWithoutOtherFiles(`${dir}/slotmesh`, dir);
  },
  INSTALL_MS,
);

test("a folder that contains files is refused and left unchanged", async () => {
  const dir = tempDir(scope);
  mkdirSync(`${dir}/mine`);
  const { code, output } = await run([...RELEASE, "--out", dir]);
  expect([code, output]).toEqual([1, `release: ${dir} is not empty\n`]);
  expect(readdirSync(dir)).toEqual(["mine"]);
});

test.each(["git+https://example.invalid/a.git", "https://user:token@example.invalid/a.git"])(
  "the repository %s is refused",
  async (url) => {
    const { code, output } = await run([...RELEASE, "--out", tempDir(scope), "--repository", url]);
    expect([code, output]).toEqual([
      1,
      "release: --repository must be an https:// URL without credentials\n",
    ]);
  },
);

test("an unknown target is refused with the list of targets", async () => {
  const { code, output } = await run([
    process.execPath,
    `${ROOT}src/tooling/executable.ts`,
    "--target",
    "linux",
  ]);
  expect([code, output]).toEqual([
    1,
    `build:exe: unknown target 'linux'; valid targets: ${TARGETS.join(", ")}\n`,
  ]);
});

test("the release notes are the changelog's top section, which must have the package's version", () => {
  const changelog = "# Changelog\n\n## 2.0.0\n\n### Added\n\n- new\n\n## 1.0.0\n\n- old\n";
  expect(releaseNotes(changelog, "2.0.0")).toBe("### Added\n\n- new\n");
  expect(() => releaseNotes(changelog, "1.0.0")).toThrow("the top section of CHANGELOG.md is '2.0.0'");
});

test("the links of the release notes point into the repository", () => {
  const changelog = "## 2.0.0\n[a](docs/README.md#b) [c](https://example.invalid/)";
  expect(releaseNotes(changelog, "2.0.0", REPOSITORY)).toBe(
    "[a](https://example.invalid/slotmesh/blob/v2.0.0/docs/README.md#b) [c](https://example.invalid/)\n",
  );
});
