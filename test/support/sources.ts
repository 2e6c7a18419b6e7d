// Lists the project's source files, for tests that enforce coding rules on them.
import { readdirSync } from "node:fs";
import { ROOT } from "./servers.ts";

/**
 * Returns the sorted paths of all TypeScript files under a folder, relative to the project root, such as
 * `src/main.ts`.
 */
export function sourcesBelow(folder: string): string[] {
  const files = readdirSync(`${ROOT}${folder}`, { recursive: true, encoding: "utf8" });
  return files
    .filter((file) => /\.tsx?$/.test(file))
    .map((file) => `${folder}/${file}`)
    .toSorted();
}
