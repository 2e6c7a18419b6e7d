// The entry point of the worker thread. It runs one node, and reports when that node has closed its port and files.
import { basename } from "node:path";
import { parentPort } from "node:worker_threads";
import { defaultLogin, isAccepted } from "../../admin/users/login.ts";
import type { Credentials } from "../../bucket/s3/credentials.ts";
import type { Name } from "../../config/directives.ts";
import { withStartError } from "../../config/start.ts";
import { DiskError, pathAndReasonOf } from "../../io/disk.ts";
import { removeEntry } from "../../io/lock-entry.ts";
import { onUncaught, printError } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import { PortInUseError, StartError } from "../../io/serving/start-error.ts";
import { socketsReleased } from "../../io/sockets.ts";
import { backoff, pollUntil } from "../../io/time/polling.ts";
import type { NodeBucket } from "../../server/persistence/bucket/node-bucket.ts";
import { Node } from "../../server/node.ts";
import { configOf } from "../nodes/node-config.ts";
import { withFreePort } from "../nodes/ports.ts";
import { DirectoryKeeper } from "./directory-keeper.ts";
import {
  type BucketAccess,
  LOCK_LOST,
  type ParentMessage,
  STANDBY,
  type StartMessage,
  type WorkerMessage,
} from "./messages.ts";
import { FIXED_DIRECTIVES } from "./record.ts";
import { applyDirectives, ChangeTracker, withoutListeners } from "./run-time-changes.ts";
import { pauseForSubscribers } from "./subscribers.ts";
import { ThreadStatus } from "./thread-status.ts";
import { disconnectClients, finishRequests, finishSequences } from "./worker-clients.ts";
import {
  filesClosed,
  makeFilesPrivate,
  refuseOtherNodes,
  restrictFileSystem,
  rotateLog,
} from "./worker-files.ts";

/** In a web worker, the global object is the port. */
const parent = parentPort ?? (globalThis as unknown as MessagePort);
const send = (message: WorkerMessage): void => parent.postMessage(message, []);

const AFTER_KILL =
  "A process has exited without releasing the lock. If it was serving, its clients may repeat requests that have run, " +
  "run a transaction without its WATCH, and miss messages.";

let node: Node | undefined;
/** Defined once the node is serving. */
let keeper: DirectoryKeeper | undefined;
let status: ThreadStatus | undefined;
let bucket: NodeBucket | undefined;
let onCredentials: ((credentials: Credentials | string) => void) | undefined;
let subscriberPause: Promise<void> | undefined;
let isStopRequested = false;
let isStopping = false;
let hasStopped = false;

/** Closes the port and the files before the lock of the directory is released. */
function finish(cause: string | undefined): void {
  if (hasStopped) return;
  hasStopped = true;
  node?.domain.abort();
  void socketsReleased().then(async () => {
    await filesClosed();
    status?.markStopped();
    send({ kind: "stopped", cause });
  });
}

function createNode({ dir, config: directives, password, changes = {} }: StartMessage, port: number): Node {
  const fixed = { ...FIXED_DIRECTIVES, dir, port, requirepass: password };
  const config = configOf({ save: "", ...directives, ...fixed }, true);
  for (const name of Object.keys(fixed)) config.fixed.add(name as Name);
  applyDirectives(config, changes);
  const created = withStartError(() => new Node(config));
  created.log.fallback = printError; // standard output belongs to the application
  const { users } = created.layers.access.acl;
  if (users.default.rules.isPasswordless || !isAccepted(users, defaultLogin(config)))
    throw new StartError(
      "openServer needs its own default user: remove aclfile or 'user default' from config",
    );
  return created;
}

async function attachBucket(created: Node, access: BucketAccess): Promise<void> {
  const { attachS3Bucket } = await import("../../server/persistence/bucket/attach.ts");
  if (isStopRequested) throw new StartError("the server was closed while it started");
  const { endpoint, region, isFirstStart } = access;
  const credentials = access.hasProvider ? askForCredentials : undefined;
  bucket = attachS3Bucket(
    created.layers,
    { credentials, endpoint, region },
    {
      mayRequestTakeover: isFirstStart,
      timeoutMs: isFirstStart ? access.timeoutMs : Infinity,
      onTakeoverRequested: (host) =>
        void starting!.then(() =>
          stop(`the server on ${host} has taken over ${created.config.text("bucket")}. ${STANDBY}`),
        ),
      onError: (text) => send({ kind: "error", text }),
      onProgress: () => status!.advance(),
    },
  );
}

function askForCredentials(): Promise<Credentials> {
  send({ kind: "credentials" });
  return new Promise((resolve, reject) => {
    onCredentials = (credentials) =>
      typeof credentials === "string" ? reject(new Error(credentials)) : resolve(credentials);
  });
}

const startNode = (message: StartMessage): Promise<readonly [Node, ChangeTracker]> =>
  withFreePort(message.port, false, async (claim) => {
    const created = (node = createNode(message, claim.port));
    if (created.config.hasBucket) await attachBucket(created, message.bucket);
    const tracker = created.domain.within(() => new ChangeTracker(created, message.changes ?? {}));
    // The start runs an expiry cycle before a subscriber can be back. A pause must not begin before the AOF is loaded.
    created.layers.writes.expiry.isEnabled = message.changes?.subscriptions === undefined;
    await created.startOpened(basename(message.lockPath));
    return [created, tracker] as const;
  });

async function start(message: StartMessage): Promise<void> {
  const { dir, lockPath, config, password, changes = {} } = message;
  const shared = (status = new ThreadStatus(message.status));
  restrictFileSystem(lockPath, () => shared.advance());
  refuseOtherNodes(message);
  if (config["logfile"] === undefined) rotateLog(dir);
  const onError = (text: string): void => send({ kind: "error", text });
  const [started, tracker] = await startNode(message).catch(async (error: unknown) => {
    // No server would be left on which a client could undo the change.
    const remaining = withoutListeners(changes);
    if (remaining === undefined || !(error instanceof StartError)) throw error;
    const result = await startNode({ ...message, changes: remaining });
    onError(`the ports and TLS settings of CONFIG SET were reverted in ${dir}: ${error.message}`);
    return result;
  });
  if (!shared.beginServing()) return finish("the process is exiting");
  if (changes.subscriptions !== undefined)
    subscriberPause = pauseForSubscribers(started, changes.subscriptions);
  started.layers.writes.expiry.isEnabled = true;
  if (message.followsKill) started.log.warn(AFTER_KILL);
  const record = { port: started.port, password, config };
  const onLockLost = (): void => {
    finish(LOCK_LOST);
    // The main thread may be busy, and new processes wait as long as they find the lock's socket.
    void socketsReleased().then(() => removeEntry(lockPath));
  };
  keeper = started.domain.within(
    () => new DirectoryKeeper({ node: started, dir, lockPath, record, tracker, onError, onLockLost }),
  );
  makeFilesPrivate(dir);
  started.onCrash = (cause) => finish(describeCrash(cause));
  started.onShutdown = () => void stop("a client sent SHUTDOWN");
  reportDiskErrors(started);
  send({ kind: "ready", port: started.port });
}

function describeCrash(cause: unknown): string {
  if (bucket?.lossText === undefined) return reasonOf(cause);
  if (!isStopRequested || !bucket.hasUnshippedReplies) return `${bucket.lossText}. ${STANDBY}`;
  status!.markUnshippedWrites();
  return bucket.lossText; // `close` rejects with it
}

function reportDiskErrors({ directory, layers }: Node): void {
  const { conditions } = layers.base;
  let reported: string | undefined;
  conditions.changed.on(() => {
    const reason = conditions.aofError;
    if (reason !== undefined && reason !== reported && !reason.includes(LOCK_LOST))
      send({ kind: "error", text: `cannot write the AOF in ${directory}, so writes are refused: ${reason}` });
    reported = reason;
  });
}

function describeStartFailure(error: unknown, { dir, port }: StartMessage): string {
  if (error instanceof PortInUseError && error.port === port)
    return `another program uses port ${port} of ${dir}: stop that program, or pass another port to openServer`;
  return error instanceof DiskError ? `cannot use ${pathAndReasonOf(error)}` : reasonOf(error);
}

/** Stops the node in an orderly way. A crash or the loss of the lock can end it during each wait. */
async function stop(cause: string | undefined): Promise<void> {
  if (isStopping || hasStopped) return;
  isStopping = true;
  const running = node!;
  const { domain, shutdown } = running;
  if (!shutdown.isPrepared) {
    await subscriberPause; // it may have postponed a part of a sequence
    if (!hasStopped) await finishSequences(running);
    if (!hasStopped) await finishRequests(running);
    if (!hasStopped) await keeper!.beforeStop();
    if (hasStopped) return;
    domain.within(() => shutdown.prepare({ save: undefined, now: true, force: false }));
  }
  const bucketProblem = await shipLastWrites(running);
  if (bucketProblem !== undefined) status!.markUnshippedWrites();
  const released = bucket?.release(); // at once, because a suspended script could still end and be acknowledged
  if (shutdown.isPrepared && !hasStopped) await disconnectClients(running);
  await released;
  if (hasStopped) return;
  domain.within(() => running.stop());
  if (!shutdown.isPrepared)
    finish(`the files in ${running.directory} could not be synced: see the node's log`);
  else finish(bucketProblem ?? cause);
}

/** Resolves to the cause of a failure. */
async function shipLastWrites({ directory, domain, layers }: Node): Promise<string | undefined> {
  if (bucket === undefined) return undefined;
  const outcomeOf = domain.within(() => {
    layers.writes.pauses.begin("shutdown", "all", Infinity);
    return bucket!.requestFinalSync();
  });
  // A takeover keeps the lease as long as the bucket lacks a write, because the successor would start without it.
  const check = (): boolean | string => {
    const result = hasStopped || outcomeOf();
    return isStopRequested ? result : result === true;
  };
  const outcome = await pollUntil(check, { intervalMs: backoff(1, 1.1, 50) });
  return outcome === true
    ? undefined
    : `the last writes are only in ${directory}, not in the bucket: ${outcome}`;
}

/** Interrupts a start that has a bucket, because a standby may wait for its lease for ever. */
async function onStopMessage(): Promise<void> {
  isStopRequested = true;
  if (keeper === undefined && bucket !== undefined) {
    await bucket.release();
    if (keeper === undefined) return finish(undefined);
  }
  await starting;
  await stop(undefined);
}

let starting: Promise<void> | undefined;
onUncaught((cause) => (keeper ? node!.domain.fail(cause) : finish(reasonOf(cause))));

function onMessage(message: ParentMessage): void {
  if (message === "stop") void onStopMessage();
  else if ("credentials" in message) onCredentials?.(message.credentials);
  else starting = start(message).catch((error: unknown) => finish(describeStartFailure(error, message)));
}

if (parentPort) parentPort.on("message", onMessage);
else parent.addEventListener("message", (event) => onMessage((event as MessageEvent).data as ParentMessage));
