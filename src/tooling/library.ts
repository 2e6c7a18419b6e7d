// The entry point of the library's chunks. If the bundler wrote the public exports itself, code splitting would
// rename the class `StartError`, and Node would print that name.
import * as embed from "../embed/index.ts";
import type { Loader } from "./loader/loader.ts";

declare const $loader: Loader;

/** Saves the compile cache after a start, when V8 has compiled the functions that the next start needs. */
async function saveCacheAfter<Handle>(start: Promise<Handle>): Promise<Handle> {
  const handle = await start;
  $loader.saveCache();
  return handle;
}

export const library: typeof embed = {
  ...embed,
  startServer: (...args) => saveCacheAfter(embed.startServer(...args)),
  startCluster: (...args) => saveCacheAfter(embed.startCluster(...args)),
  startSentinels: (...args) => saveCacheAfter(embed.startSentinels(...args)),
};
