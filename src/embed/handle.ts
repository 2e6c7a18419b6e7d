// Creates handles, the objects that the library returns. A handle is a plain object whose methods are
// closures, so a method can be detached (`afterAll(cluster.stop)`). Spreading, serializing or printing a
// handle shows its public state and no internals.
import { fromUnicode } from "../base/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";
import type { RequestFault, RequestFaults } from "../server/execution/faults.ts";
import type { EmbeddedServer, NodeHandle } from "./api.ts";
import { addClientOptions, type ClientOptionName, nodeClientOptions } from "./client-options.ts";
import { commandMethodsOn } from "./command.ts";
import { asHook } from "./hook.ts";
import { clock } from "./nodes/clock.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { rethrowWithPath } from "./start-errors.ts";
import { readAmount, readHookFlags, readNumber, readOptions, readString } from "./validation/arguments.ts";
import { ArgumentError, invalid, type Options, typeOf } from "./validation/values.ts";

/** Bun, Deno and Node call this method in `console.log`. Without it they print `[Getter]` for live properties. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

const PATTERN_OPTIONS = ["command", "key", "times"] as const;

type Address = Pick<NodeHandle, "host" | "port" | "url" | "dir">;

/**
 * Creates a handle from public state and methods.
 * @param state becomes the enumerable properties. Getters are copied as getters, so they keep returning
 * current values.
 * @param methods become non-enumerable properties, so that the handle can be cloned and compared like plain
 * data
 */
function createHandle<State extends object, Methods extends object>(
  state: State,
  methods: Methods,
): State & Methods {
  const snapshot = (): State => ({ ...state });
  const hidden = { ...methods, toJSON: snapshot, [INSPECT]: snapshot };
  const handle = Object.defineProperties({}, Object.getOwnPropertyDescriptors(state));
  for (const key of Reflect.ownKeys(hidden))
    Object.defineProperty(handle, key, {
      value: Reflect.get(hidden, key),
      writable: true,
      configurable: true,
    });
  return handle as State & Methods;
}

/**
 * Creates the handle that `startServer`, `startCluster` or `startSentinels` returns. Its methods are
 * enumerable, so a copy such as `{ ...cluster, client }` can still stop the cluster.
 */
export function createRootHandle<State extends object, Methods extends { stop(): Promise<void> }>(
  state: State,
  methods: Methods,
): State & Methods & Pick<EmbeddedServer, "clock" | typeof Symbol.asyncDispose> {
  return Object.assign(createHandle(state, {}), methods, { clock, [Symbol.asyncDispose]: methods.stop });
}

export const addressOf = ({ publicHost, port, url, dir }: EmbeddedNode): Address => ({
  host: publicHost,
  port,
  url,
  dir,
});

export const clientOptionsOf = (node: EmbeddedNode): Pick<NodeHandle, ClientOptionName> =>
  nodeClientOptions(addressOf(node), node.clientAccess);

export function nodeMethods(node: EmbeddedNode): Omit<NodeHandle, keyof Address | ClientOptionName> {
  const faults = (): RequestFaults => node.running.layers.execution.faults;
  return {
    ...commandMethodsOn(node),
    kill: () => node.kill(),
    stop: () => node.stop(),
    restart: asHook(async (options) => await restart(node, options).catch(rethrowWithPath)),
    pause: () => node.pause(),
    resume: () => node.resume(),
    failOn: (value) => {
      const options = readOptions("failOn", value, [...PATTERN_OPTIONS, "error"]);
      const answer = new ReplyError(fromUnicode(readString("error", options.error)));
      faults().add({ ...readPattern(options), answer });
    },
    slowOn: (value) => {
      const options = readOptions("slowOn", value, [...PATTERN_OPTIONS, "ms"]);
      faults().add({ ...readPattern(options), answer: readAmount("ms", options.ms) });
    },
  };
}

async function restart(node: EmbeddedNode, options: unknown): Promise<void> {
  const { loseData, keepData } = readHookFlags("restart", options, ["loseData", "keepData"]);
  if (loseData && keepData) throw new ArgumentError("loseData and keepData cannot be combined");
  const { files } = node;
  if (loseData || (keepData === false && !files.hasPersistence && !files.hasSnapshot))
    await node.restartAfter(() => files.removeAll());
  else await node.restart(keepData);
}

function readPattern({ command, key, times = Infinity }: Options): Omit<RequestFault, "answer"> {
  if (key !== undefined && !["String", "RegExp"].includes(typeOf(key)))
    throw invalid("key", "a string or a RegExp", key);
  return {
    command: readString("command", command),
    key: key as RequestFault["key"],
    times: readNumber("times", times, "a number of 1 or more", (n) => n >= 1),
  };
}

/** Creates the handle of one node of a cluster or of a Sentinel set. */
export const createNodeHandle = <State extends Address>(
  node: EmbeddedNode,
  state: State,
): State & NodeHandle =>
  addClientOptions(createHandle(state, nodeMethods(node)), () => clientOptionsOf(node), false);
