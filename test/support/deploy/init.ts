// Runs `slotmesh init`, and reads what it has written.
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { MAIN } from "../install/runtimes.ts";
import { type ExitResult, run } from "../process.ts";

export const runInit = (...args: readonly string[]): Promise<ExitResult> =>
  run([process.execPath, MAIN, "init", ...args]);

/** Returns the output. Throws unless the command exits with 0. */
export async function mustInit(...args: readonly string[]): Promise<string> {
  const { code, output } = await runInit(...args);
  if (code !== 0) throw new Error(output);
  return output;
}

/** Returns the text of each file below a directory, by its relative path. */
export function filesIn(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).toSorted();
  const files = names.filter((name) => statSync(join(directory, name)).isFile());
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(directory, name), "utf8")]));
}

/** Parses a host.env. */
export const environmentOf = (text: string): Record<string, string> =>
  Object.fromEntries(Array.from(text.matchAll(/^(\w+)=(.*)$/gm), ([, name, value]) => [name!, value!]));

/** Returns the decoded keys of the Kubernetes Secret. */
export function secretIn(directory: string): Record<string, string> {
  const text = readFileSync(join(directory, "kubernetes/secret.yaml"), "utf8");
  const { data } = parse(text) as { data: Record<string, string> };
  return Object.fromEntries(Object.entries(data).map(([name, value]) => [name, atob(value)]));
}
