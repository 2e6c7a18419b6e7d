// Handles: the objects that the library returns. They are plain objects whose methods are closures, so a method can be detached
// (`afterAll(cluster.stop)`), and spreading, serializing or printing a handle shows its public state and no internals.
import { ReplyError } from "../resp/errors.ts";
import type { BreakableNode, EmbeddedServer } from "./api.ts";
import { clock } from "./clock.ts";
import type { EmbeddedNode } from "./node.ts";

/** Bun, Deno and Node call this method in `console.log`. Without it they print `[Getter]` for live properties. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

type Address = Pick<BreakableNode, "host" | "port" | "dir">;

/**
 * @param state enumerable properties; getters stay live
 * @param methods not enumerable, so that the handle can be cloned and compared like plain data
 */
export function createHandle<State extends object, Methods extends object>(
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

/** The handle that a start function returns. Its methods are enumerable: `{ ...cluster, client }` can still stop the cluster. */
export function createRootHandle<State extends object, Methods extends { stop(): Promise<void> }>(
  state: State,
  methods: Methods,
): State & Methods & Pick<EmbeddedServer, "clock" | typeof Symbol.asyncDispose> {
  return Object.assign(createHandle(state, {}), methods, { clock, [Symbol.asyncDispose]: methods.stop });
}

export const addressOf = ({ host, port, dir }: EmbeddedNode): Address => ({ host, port, dir });

export function nodeMethods(node: EmbeddedNode): Omit<BreakableNode, keyof Address> {
  return {
    kill: () => node.kill(),
    stop: () => node.stop(),
    restart: () => node.restart(),
    pause: () => node.pause(),
    resume: () => node.resume(),
    failOn: ({ error, ...requests }) => node.answer(requests, new ReplyError(error)),
    slowOn: ({ ms, ...requests }) => node.answer(requests, ms),
  };
}

export const createNodeHandle = (node: EmbeddedNode): BreakableNode =>
  createHandle(addressOf(node), nodeMethods(node));
