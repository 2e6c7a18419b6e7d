// `bun run audit`: asks the registry for advisories about the packages that slotmesh bundles. A user's `npm audit`
// cannot see them, because the package declares no dependencies. The executables bundle no further packages.
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NOTICES_FILE, packagesIn } from "./notices.ts";
import { runScript } from "./script.ts";

/** Runs `npm audit` in a project whose lock file lists exactly the bundled packages. */
function main(): void {
  const bundled = packagesIn(readFileSync(new URL(`../../dist/${NOTICES_FILE}`, import.meta.url), "utf8"));
  if (bundled.length === 0) throw new Error(`dist/${NOTICES_FILE} lists no packages`);
  const dependencies: Record<string, string> = {};
  const packages: Record<string, object> = { "": { dependencies } };
  for (const { name, version } of bundled) {
    console.log(`${name} ${version}`);
    const alias = `${name}-${version}`; // two versions of one package may be bundled
    dependencies[alias] = `npm:${name}@${version}`;
    packages[`node_modules/${alias}`] = { name, version };
  }
  using project = mkdtempDisposableSync(join(tmpdir(), "slotmesh-audit-"));
  writeFileSync(`${project.path}/package.json`, JSON.stringify({ dependencies }));
  writeFileSync(`${project.path}/package-lock.json`, JSON.stringify({ lockfileVersion: 3, packages }));
  // `bun run` may pass on the checkout's .npmrc, which turns lock files off.
  const { status, error } = spawnSync("npm", ["audit", "--package-lock"], {
    cwd: project.path,
    stdio: "inherit",
  });
  if (error !== undefined) throw error;
  process.exitCode = status ?? 1;
}

await runScript("audit", main);
