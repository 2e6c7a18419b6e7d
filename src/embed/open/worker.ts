// The entry point of the worker thread. It runs one node, and reports when that node has closed its port and files.
import { basename } from "node:path";
import { parentPort } from "node:worker_threads";
import { defaultLogin, isAccepted } from "../../admin/users/login.ts";
import type { Config } from "../../config/config.ts";
import { DIRECTIVES, type Name } from "../../config/directives.ts";
import { withStartError } from "../../config/start.ts";
import { every } from "../../io/clock.ts";
import { DiskError, exists, pathAndReasonOf } from "../../io/disk.ts";
import { onUncaught } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import { PortInUseError, StartError } from "../../io/serving/start-error.ts";
import { socketsReleased } from "../../io/sockets.ts";
import { Node } from "../../server/node.ts";
import { configOf } from "../nodes/node-config.ts";
import { withFreePort } from "../nodes/ports.ts";
import { warn } from "../validation/warnings.ts";
import type { ParentMessage, StartMessage, WorkerMessage } from "./messages.ts";
import { FIXED_DIRECTIVES, writeRecord } from "./record.ts";
import { LOCK_LOST, makeFilesPrivate, refuseOtherNodes, restrictFileSystem } from "./worker-files.ts";

const LOCK_CHECK_MS = 100;

/** In a web worker, the global object is the port. */
const parent = parentPort ?? (globalThis as unknown as MessagePort);
const send = (message: WorkerMessage): void => parent.postMessage(message, []);

let node: Node | undefined;
let isReady = false;
let hasStopped = false;

/** Closes everything before the thread is terminated, which would leak a file lock that libc has opened. */
function finish(cause: string | undefined): void {
  if (hasStopped) return;
  hasStopped = true;
  node?.domain.abort();
  void socketsReleased().then(() => send({ kind: "stopped", cause }));
}

function createNode({ dir, config: directives, password }: StartMessage, port: number): Node {
  const fixed = { ...FIXED_DIRECTIVES, dir, port, requirepass: password };
  const config = configOf({ save: "", ...directives, ...fixed }, true);
  for (const name of Object.keys(fixed)) config.fixed.add(name as Name);
  const created = withStartError(() => new Node(config));
  const { users } = created.layers.access.acl;
  if (users.default.rules.isPasswordless || !isAccepted(users, defaultLogin(config)))
    throw new StartError(
      "openServer needs its own default user: remove aclfile or 'user default' from config",
    );
  created.aof.writer.requireWriteBeforeReply();
  return created;
}

async function start(message: StartMessage): Promise<void> {
  const { dir, lockPath } = message;
  restrictFileSystem(lockPath);
  refuseOtherNodes(dir, lockPath);
  const started = await withFreePort(message.port, false, async (claim) => {
    node = createNode(message, claim.port);
    await node.startOpened(basename(lockPath));
    return node;
  });
  writeRecord(dir, { ...message, port: started.port });
  makeFilesPrivate(dir);
  started.domain.within(() => every(LOCK_CHECK_MS, () => exists(lockPath) || finish(LOCK_LOST)));
  started.onCrash = (cause) => finish(reasonOf(cause));
  started.onShutdown = () => {
    started.stop();
    finish("a client sent SHUTDOWN");
  };
  reportDiskErrors(started);
  warnOfChanges(started.config);
  isReady = true;
  send({ kind: "ready", port: started.port });
}

function reportDiskErrors({ directory, layers }: Node): void {
  const { conditions } = layers.base;
  let reported: string | undefined;
  conditions.changed.on(() => {
    const reason = conditions.aofError;
    if (reason !== undefined && reason !== reported)
      send({ kind: "error", text: `cannot write the AOF in ${directory}, so writes are refused: ${reason}` });
    reported = reason;
  });
}

function warnOfChanges(config: Config): void {
  // A watcher of a `watched` directive would permit its change.
  for (const name of (Object.keys(DIRECTIVES) as Name[]).filter((each) => !DIRECTIVES[each].watched))
    config.onChange(name, () =>
      warn(`CONFIG SET ${name} lasts only until the serving process exits: set it in openServer's config`),
    );
}

function describeStartFailure(error: unknown, { dir, port }: StartMessage): string {
  if (error instanceof PortInUseError && error.port === port)
    return `another program uses port ${port} of ${dir}: stop that program, or pass another port to openServer`;
  return error instanceof DiskError ? `cannot use ${pathAndReasonOf(error)}` : reasonOf(error);
}

function stop(running: Node): void {
  const refusal = running.shutdown.prepare({ save: undefined, now: true, force: false });
  running.stop();
  finish(refusal && `the files in ${running.directory} could not be synced: see the node's log`);
}

let starting: Promise<void> | undefined;
onUncaught((cause) => (isReady ? node!.domain.fail(cause) : finish(reasonOf(cause))));

function onMessage(message: ParentMessage): void {
  if (message === "stop") void starting!.then(() => node?.domain.run(stop, node, undefined));
  else starting = start(message).catch((error: unknown) => finish(describeStartFailure(error, message)));
}

if (parentPort) parentPort.on("message", onMessage);
else parent.addEventListener("message", (event) => onMessage((event as MessageEvent).data as ParentMessage));
