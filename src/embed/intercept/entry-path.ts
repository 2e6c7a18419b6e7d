// The file that child processes and workers preload. src/tooling/entries.ts replaces this module in the package.
import { fileURLToPath } from "node:url";

export const entryPath = (): string => fileURLToPath(new URL("index.ts", import.meta.url));
