// Diverts the connections of node:net and node:tls while the table has a route. Every way to open a connection ends
// in `Socket.prototype.connect`, so the hook also covers a client that was loaded earlier. native/ has the hooks for
// the clients of Bun and Deno.
import type { Socket } from "node:net";
import { builtin, runtimeName } from "../runtime.ts";
import { threadState } from "../thread-state.ts";
import { hookLookups, withRealLookup } from "./lookup.ts";
import { hookBunConnect } from "./native/bun-connect.ts";
import { hookBunRedis, recordBunClients } from "./native/bun-redis.ts";
import { hookDeno } from "./native/deno.ts";
import { defineValue, type Method, patch } from "./patch.ts";
import { canonicalHost, findRoute, originalHost, type Route, table } from "./routes.ts";
import { watchSocket, watchUpgrade } from "./unhandled.ts";

type Connect = (this: Socket, ...args: unknown[]) => Socket;

interface ConnectOptions {
  readonly host?: unknown;
  readonly port?: unknown;
  readonly path?: unknown;
  readonly socket?: unknown;
  readonly onread?: unknown;
}

/** A route with its own nodes takes precedence over the route of `slotmesh/intercept`. */
export function addRoute(route: Route): void {
  table.removeHooks ??= installHooks();
  const others = table.routes.filter((each) => each !== route);
  table.routes = route.memory === undefined ? [...others, route] : [route, ...others];
}

export function removeRoute(route: Route): void {
  table.routes = table.routes.filter((each) => each !== route);
  if (table.routes.length > 0) return;
  table.removeHooks?.();
  table.removeHooks = undefined;
}

function installHooks(): () => void {
  const net = builtin("node:net");
  const undos = [
    patch(net.Socket.prototype, "connect", withRoutes),
    hookNewSockets(net.Socket.prototype),
    patch<Method>(
      net.Server.prototype,
      "listen",
      (listen) =>
        function (...args) {
          return withRealLookup(() => listen.apply(this, args));
        },
    ),
    ...hookLookups(),
    ...hookNativeClients(),
  ];
  return () => undos.forEach((undo) => undo());
}

function hookNativeClients(): (() => void)[] {
  prepareBunImports();
  if (runtimeName === "Bun") hookBunRedis();
  return runtimeName === "Deno" ? hookDeno() : [];
}

/**
 * `import { connect, RedisClient } from "bun"` copies both values, usually before an address is intercepted. So their
 * hooks are installed when slotmesh loads. They stay, and divert nothing while the table has no route.
 */
export function prepareBunImports(): void {
  if (runtimeName !== "Bun") return;
  recordBunClients();
  threadState("bun-connect", hookBunConnect);
}

/**
 * MSW and nock replace the prototype's `connect` too. They take over every socket, and restore the method that they
 * found. To come first in any order, each new socket gets its own `connect` when its constructor sets `connecting`.
 */
function hookNewSockets(prototype: Socket): () => void {
  const connect = withRoutes(function (...args) {
    return (Object.getPrototypeOf(this) as { connect: Connect }).connect.apply(this, args);
  });
  Object.defineProperty(prototype, "connecting", {
    configurable: true,
    set(this: Socket, value: boolean) {
      defineValue(this, "connecting", value);
      // A subclass with its own `connect`, such as a mock, decides itself whether it connects.
      if (this.connect === prototype.connect) defineValue(this, "connect", connect, false);
      // `tls.connect({ socket })` calls no `connect`. The constructor sets `_parent` to that socket.
      if ("getPeerCertificate" in this) hookParent(this);
    },
  });
  return () => void Reflect.deleteProperty(prototype, "connecting");
}

function hookParent(secure: Socket): void {
  let parent: unknown = null;
  Object.defineProperty(secure, "_parent", {
    configurable: true,
    get: () => parent,
    set(value: unknown) {
      parent = value;
      watchUpgrade(secure, value);
    },
  });
}

function optionsOf([first, second]: unknown[]): ConnectOptions {
  if (typeof first === "object") return first ?? {};
  return Number.isNaN(Number(first)) ? { path: first } : { port: first, host: second };
}

function withRoutes(next: Connect): Connect {
  return function connect(...args) {
    // `net.connect` passes its parsed arguments as one array.
    const given: unknown[] = Array.isArray(args[0]) ? args[0] : args;
    const options = optionsOf(given);
    const listeners = given.filter((each) => typeof each === "function") as (() => void)[];
    const named = canonicalHost(typeof options.host === "string" ? options.host : "");
    const host = originalHost(named);
    const port = Number(options.port);
    const route = options.path ? undefined : findRoute(host, port);
    if (route === undefined) {
      watchUpgrade(this, options.socket); // Bun's `tls.connect({ socket })`
      if (options.path || port)
        watchSocket(this, options.path ? { path: String(options.path) } : { host, port });
      return withRealLookup(() =>
        next.apply(this, host === named ? args : [{ ...options, host }, ...listeners]),
      );
    }
    if (options.onread) throw new Error(`slotmesh intercepts ${host}:${port}, and does not support 'onread'`);
    // Under Node, `tls.connect` passes the method that starts the handshake.
    for (const listener of listeners)
      if (listener !== Reflect.get(this, "_start")) this.once("connect", listener);
    route.attach(this, route, host, port);
    return this;
  };
}
