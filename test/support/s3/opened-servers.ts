// Helpers for tests of `openServer` with a bucket.
import { Bucket } from "../../../src/bucket/bucket.ts";
import {
  type BucketOptions,
  type OpenedServer,
  type OpenOptions,
  openServer,
} from "../../../src/embed/index.ts";
import { infoFields } from "../../../src/resp/info-fields.ts";
import type { BucketStore } from "../bucket-stores.ts";
import type { Scope } from "../cleanup.ts";
import { freePort } from "../ports.ts";
import { tempDir } from "../temp.ts";

/** The shortest lease, for a test that waits until the lease of a killed server has expired. */
export const SHORT_LEASE = { "bucket-lease-time": 1000 } as const;
/** A server finds a successor's request at its next renewal. This lease still outlasts a stall of seconds. */
export const TAKEOVER_LEASE = { "bucket-lease-time": 8000 } as const;
/** Concurrent tests start a dozen worker threads at once. On a busy machine, that exceeds the default of 30 s. */
const START_TIMEOUT_MS = 200_000;

/** Returns options with an empty directory, as on a new machine. They can be passed to a process as JSON. */
export async function newMachine(
  scope: Scope,
  store: BucketStore,
  bucket: BucketOptions,
  others: Partial<OpenOptions> = {},
): Promise<OpenOptions> {
  const access = { ...store.options, credentials: store.keys };
  const place = { dir: tempDir(scope), port: await freePort() };
  return { ...place, timeoutMs: START_TIMEOUT_MS, bucket: { ...access, ...bucket }, ...others };
}

/** Restores the bucket into an empty directory, and returns the reply to one command. */
export async function askRestored(
  scope: Scope,
  store: BucketStore,
  url: string,
  ...words: [string, ...(string | number)[]]
): Promise<unknown> {
  await using server = await openServer(await newMachine(scope, store, { url }));
  return await server.command(...words);
}

/** Resolves to the name and the message of the error, or to "no error". */
export const failureOf = (work: Promise<unknown>): Promise<string> => work.then(() => "no error", String);

/** Like `failureOf`, but closes a server that has started. */
export const openFailure = (options: OpenOptions): Promise<string> =>
  failureOf(openServer(options).then((server) => server.close()));

export const persistenceInfo = async (server: OpenedServer): Promise<Record<string, string>> =>
  Object.fromEntries(infoFields(await server.command<string>("INFO", "persistence")));

export async function keysAt(store: BucketStore, url: string, prefix = ""): Promise<string[]> {
  const objects = await Array.fromAsync(new Bucket(store.objectsAt(url)).list(prefix));
  return objects.map(({ key }) => key);
}
