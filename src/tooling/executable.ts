// `bun run build:exe [FILE] [--target TARGET]`: writes a standalone executable that needs no runtime, and its notices.
// Default: build/slotmesh, for the system that runs the build.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { withEmbeddedFiles } from "./embedded-files.ts";
import { withAdHocSignature } from "./mach-o-signature.ts";
import { NOTICES_FILE, thirdPartyNotices } from "./notices.ts";
import { buildPage } from "./page.ts";
import { runScript } from "./script.ts";
import { parseTarget, programName, provideRuntime, type Target } from "./targets.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

const embedAsLiteral = (bytes: Buffer): string => `Buffer.from("${bytes.toString("base64")}", "base64")`;

/** @param target default: the running system */
export async function buildExecutable(outfile: string, target?: Target): Promise<void> {
  mkdirSync(dirname(outfile), { recursive: true });
  const page = await buildPage();
  const build = await Bun.build({
    entrypoints: [`${ROOT}src/main.ts`],
    compile: {
      outfile,
      // The executable must not load bunfig.toml or .env from its working directory.
      autoloadBunfig: false,
      autoloadDotenv: false,
      ...(target && { target: `bun-${target}`, executablePath: provideRuntime(target) }),
    },
    // Keep function names and line breaks, for the stack traces in crash reports.
    minify: { syntax: true },
    bytecode: true,
    format: "cjs",
    metafile: true,
    plugins: [...withEmbeddedFiles(embedAsLiteral)],
  });
  if ((target ?? `${process.platform}-${process.arch}`) === "darwin-x64")
    writeFileSync(outfile, withAdHocSignature(readFileSync(outfile)));
  writeFileSync(join(dirname(outfile), NOTICES_FILE), thirdPartyNotices([page, build], "executable"));
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    options: { target: { type: "string" } },
    allowPositionals: true,
  });
  if (positionals.length > 1) throw new Error("usage: bun run build:exe [FILE] [--target TARGET]");
  const target = values.target === undefined ? undefined : parseTarget(values.target);
  // A build for a named target must not replace the executable that runs here.
  const defaultFile = target === undefined ? "slotmesh" : `${target}/slotmesh`;
  const [outfile = `${ROOT}build/${defaultFile}`] = positionals;
  await buildExecutable(outfile, target);
  console.log(`wrote ${target === undefined ? outfile : programName(outfile, target)}`);
}

if (import.meta.main) await runScript("build:exe", main);
