// Copies the data directories of the compatibility tests into and out of the repository. Stored configuration
// files have placeholders for the directory and the ports. A test fills in free ports, so that a node never
// contacts the ports that were in use when the files were written.
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { BUS_OFFSET } from "../../src/cluster/options.ts";
import type { Scope } from "../support/cleanup.ts";
import { namePorts } from "../support/ports.ts";
import { tempDir } from "../support/temp.ts";
import type { Release } from "./subject.ts";

/**
 * Files above this size are stored compressed. For example, an AOF's journal file is a megabyte of nearly all
 * zeros.
 */
const COMPRESS_ABOVE_BYTES = 100_000;

export const storedPath = (release: Release, name: string): string =>
  join(import.meta.dir, release, "data", name);

const filesIn = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, encoding: "utf8" }).filter((file) =>
    statSync(join(dir, file)).isFile(),
  );

function put(path: string, data: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, data);
}

/**
 * Copies all files of `dir` except logs into the repository.
 * @param ports the ports to replace with placeholders
 */
export function store(release: Release, name: string, dir: string, ports: readonly number[] = []): void {
  for (const file of filesIn(dir).filter((each) => !each.endsWith(".log"))) {
    const bytes = readFileSync(join(dir, file));
    const target = storedPath(release, join(name, file));
    if (file.endsWith(".conf")) {
      let text = bytes.toString().replaceAll(dir, "{dir}");
      for (const [i, port] of ports.entries()) text = namePorts(text, port, `{port${i}}`, `{bus${i}}`);
      put(target, text.replaceAll(`firstPort=${ports[0]},`, "firstPort={port0},")); // in `cluster-host-state`
    } else if (bytes.length > COMPRESS_ABOVE_BYTES) put(`${target}.gz`, gzipSync(bytes));
    else put(target, bytes);
  }
}

/**
 * Copies a stored directory to a temporary directory and returns the new path.
 * @param ports the values of the port placeholders
 */
export function restore(scope: Scope, release: Release, name: string, ports: readonly number[] = []): string {
  const dir = tempDir(scope);
  const source = storedPath(release, name);
  const portOf = (_: string, kind: string, index: string): string =>
    String(ports[Number(index)]! + (kind === "bus" ? BUS_OFFSET : 0));
  for (const file of filesIn(source)) {
    const bytes = readFileSync(join(source, file));
    if (file.endsWith(".conf"))
      put(
        join(dir, file),
        bytes
          .toString()
          .replaceAll("{dir}", dir)
          .replaceAll(/\{(port|bus)(\d+)\}/g, portOf),
      );
    else if (file.endsWith(".gz")) put(join(dir, file.slice(0, -".gz".length)), gunzipSync(bytes));
    else put(join(dir, file), bytes);
  }
  return dir;
}

/** Returns the node ID and configEpoch from the `myself` line of a stored nodes.conf. */
export function storedIdentity(release: Release, file: string): { id: string; configEpoch: number } {
  const lines = readFileSync(storedPath(release, file), "utf8").split("\n");
  const words = lines.find((line) => line.includes("myself"))!.split(" ");
  return { id: words[0]!, configEpoch: Number(words[6]) };
}
