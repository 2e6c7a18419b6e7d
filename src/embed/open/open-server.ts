// Implements `openServer`. All calls for one directory in a thread share one participant, and each gets its own handle.
import { makeLockFolder } from "../../io/directory-lock.ts";
import { absolute, checkDirectoryAccess, exists, listDirectory, realPath } from "../../io/disk.ts";
import { fs } from "../../io/files/file-system.ts";
import { makePrivateDirectory } from "../../io/files/private-output.ts";
import { canonicalHost, table } from "../../io/intercept/routes.ts";
import { onExit, printError } from "../../io/process.ts";
import { builtin, runtimeName } from "../../io/runtime.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { keepAliveUntil } from "../../io/time/keep-alive.ts";
import { lockFolderOf } from "../../server/base/opened-directory.ts";
import type { OpenedServer, OpenOptions } from "../api.ts";
import { addClientOptions, nodeClientOptions } from "../client-options.ts";
import { commandMethods } from "../command-methods.ts";
import { warn } from "../validation/warnings.ts";
import { type Caller, Commands } from "./commands.ts";
import { BucketSyncs } from "./bucket-syncs.ts";
import { hideDirectory } from "./new-directory.ts";
import { readSettings, requireSameSettings, type Settings } from "./options.ts";
import { Participant } from "./participant.ts";
import { HOST, type ServerRecord, targetOf, urlOf } from "./record.ts";

/** Linux's types of NFS, CIFS, SMB2 and CephFS. The directory's lock cannot reach another machine. */
const NETWORK_FILE_SYSTEMS = new Set([0x6969, 0xff534d42, 0xfe534d42, 0xc36400]);

/**
 * By real path. The map outlasts a hot reload of this module. It is not in `threadState`, because Jest disables the
 * modules of a finished test file.
 */
const directories = ((globalThis as Record<symbol, Map<string, OpenedDirectory>>)[
  Symbol.for("slotmesh.opened-directories")
] ??= new Map<string, OpenedDirectory>());

export async function open(options: OpenOptions): Promise<OpenedServer> {
  // These runtimes do not release the node's file locks when the calling thread exits.
  if (runtimeName !== "Node" && !builtin("node:worker_threads").isMainThread)
    throw new StartError(
      `under ${runtimeName}, call openServer on the main thread, and pass the URL to the worker`,
    );
  const given = readSettings(options);
  const settings = { ...given, dir: provideDirectory(absolute(given.dir)) };
  checkLocation(settings.dir);
  if (!directories.has(settings.dir)) prepareDirectory(settings.dir);
  const directory = directories.getOrInsertComputed(settings.dir, () => new OpenedDirectory(settings));
  return await keepAliveUntil(directory.addHandle(settings));
}

/** Returns the real path. */
function provideDirectory(dir: string): string {
  makePrivateDirectory(dir);
  const problem = checkDirectoryAccess(dir);
  if (problem === undefined) return realPath(dir);
  const isRoots = problem === "Permission denied" && exists(dir) && fs.statSync(dir).uid === 0;
  throw new StartError(
    `cannot use dir ${dir}: ${problem}${isRoots ? ". It belongs to root: change its owner with chown -R" : ""}`,
  );
}

/** A directory that has files keeps its mode, because other users may depend on it. */
function prepareDirectory(dir: string): void {
  const isNew = listDirectory(dir).length === 0;
  makeLockFolder(lockFolderOf(dir));
  if (isNew) hideDirectory(dir);
}

function checkLocation(dir: string): void {
  if (/[\\/]\.next[\\/]/.test(dir))
    throw new StartError(
      `the next build of Next.js deletes ${dir}: give openServer an absolute dir outside the project, and move any data there`,
    );
  if (isOnNetworkFileSystem(dir))
    warn(`${dir} is on a network file system: if another machine opens it too, the data can be damaged`);
}

function isOnNetworkFileSystem(dir: string): boolean {
  try {
    return NETWORK_FILE_SYSTEMS.has(fs.statfsSync(dir).type >>> 0);
  } catch {
    return false; // a runtime without statfs
  }
}

class OpenedDirectory {
  readonly #participant: Participant;
  /** The settings of the open handles that have a callback. */
  readonly #listeners = new Set<Settings>();
  readonly #cancelExitHook = onExit(() => {
    this.#commands?.onExit();
    this.#participant.onExit();
  });
  #handleCount = 0;
  #commands: Commands | undefined;
  #address = "";

  constructor(settings: Settings) {
    this.#participant = new Participant(settings, {
      onCrash: (error, port) =>
        this.#notify(
          ({ onCrash }) => onCrash?.bind(undefined, error, port),
          `the server of ${settings.dir} has crashed, and restarts from its files: ${error.message}`,
        ),
      onError: (error) => this.#notify(({ onError }) => onError?.bind(undefined, error), error.message),
    });
  }

  async addHandle(settings: Settings): Promise<OpenedServer> {
    this.#handleCount++;
    if (settings.onCrash ?? settings.onError) this.#listeners.add(settings);
    try {
      const record = await this.#participant.opened;
      if (this.#participant.problem !== undefined) throw new StartError(this.#participant.problem);
      requireSameSettings(settings, record);
      this.#address = `${canonicalHost(HOST)} ${record.port}`;
      table.embeddedAddresses.set(this.#address, globalThis); // exempts the address from slotmesh/intercept
      return this.#createHandle(settings, record);
    } catch (error) {
      await this.#removeHandle(settings);
      throw error;
    }
  }

  #createHandle(settings: Settings, record: ServerRecord): OpenedServer {
    const { port, password } = record;
    const address = { host: HOST, port, url: urlOf(record) };
    const commands = (this.#commands ??= new Commands(targetOf(record), this.#participant));
    const caller: Caller = { isClosed: false, timeoutMs: settings.timeoutMs, blockedLinks: new Set() };
    let closing: Promise<void> | undefined;
    const syncs = new BucketSyncs(commands, caller);
    const release = async (): Promise<void> => {
      if (syncs.pending.size > 0) await Promise.allSettled(syncs.pending);
      await commands.release(caller);
      await this.#removeHandle(settings);
    };
    const close = (): Promise<void> => (closing ??= keepAliveUntil(release()));
    const methods = commandMethods((database, call) => commands.run(database, call, caller));
    const sync = (): Promise<void> => syncs.start();
    const handle = { ...address, dir: settings.dir, ...methods, sync, close, [Symbol.asyncDispose]: close };
    return addClientOptions(handle, () => nodeClientOptions(address, { login: { password } }));
  }

  async #removeHandle(settings: Settings): Promise<void> {
    // The last handle keeps its callbacks while the node stops, which takes seconds if the bucket is unreachable.
    if (--this.#handleCount > 0) return void this.#listeners.delete(settings);
    directories.delete(settings.dir);
    table.embeddedAddresses.delete(this.#address);
    this.#commands?.close();
    await this.#participant.close().finally(this.#cancelExitHook);
  }

  /** Runs each callback outside the participant's call stack, or prints the message if no handle has a callback. */
  #notify(callbackOf: (settings: Settings) => (() => void) | undefined, message: string): void {
    const callbacks = [...this.#listeners].flatMap((settings) => callbackOf(settings) ?? []);
    for (const callback of callbacks) queueMicrotask(callback);
    if (callbacks.length === 0) printError(`slotmesh: ${message}\n`);
  }
}
