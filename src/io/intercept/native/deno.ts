// Diverts `Deno.connect` and `Deno.connectTls`.
import { defineValue, patch } from "../patch.ts";
import { findRoute, originalHost, originalHostOption } from "../routes.ts";
import { type Destination, OutputWatch } from "../unhandled.ts";
import { DenoConnection } from "./deno-connection.ts";

type Conn = Pick<DenoConnection, "write" | "writable">;
type StartTls = (conn: Conn, options?: object) => Promise<Conn>;
type Connect = (options: {
  readonly hostname?: string;
  readonly port?: number;
  readonly path?: string;
  readonly signal?: AbortSignal;
}) => Promise<Conn>;

/** The destinations of the real connections, for `Deno.startTls`. */
const destinations = new WeakMap<Conn, Destination>();

/** Returns the functions that remove the hooks. */
export function hookDeno(): (() => void)[] {
  const deno = Reflect.get(globalThis, "Deno") as object;
  return [
    patch(deno, "connect", withRoutes),
    patch(deno, "connectTls", withRoutes),
    patch<StartTls>(deno, "startTls", (startTls) => async (conn, options) => {
      if (conn instanceof DenoConnection) return conn;
      const [secure, to] = [await startTls(conn, options), destinations.get(conn)];
      return to === undefined ? secure : watch(secure, to);
    }),
  ];
}

function withRoutes(connect: Connect): Connect {
  return async (options) => {
    if (options.path !== undefined) return watch(await connect(options), { path: options.path });
    const [host, port] = [originalHost(options.hostname ?? ""), Number(options.port)];
    const route = findRoute(host, port);
    if (route === undefined)
      return watch(await connect({ ...options, ...originalHostOption(options.hostname) }), { host, port });
    options.signal?.throwIfAborted();
    return await DenoConnection.open(route, host, port);
  };
}

/** Deno's `writable` does not call `write`, so both are watched. */
function watch(conn: Conn, to: Destination): Conn {
  destinations.set(conn, to);
  const output = new OutputWatch(to);
  const checked =
    <T>(write: (bytes: Uint8Array) => Promise<T>) =>
    (bytes: Uint8Array): Promise<T> => {
      const refusal = output.check(bytes);
      return refusal ? Promise.reject(refusal) : write(bytes);
    };
  const createWritable = (): Conn["writable"] => {
    const writer = Reflect.get(Object.getPrototypeOf(conn) as Conn, "writable", conn).getWriter();
    return new WritableStream({
      write: checked((bytes) => writer.write(bytes)),
      close: () => writer.close(),
      abort: (reason) => writer.abort(reason),
    });
  };
  let writable: Conn["writable"] | undefined;
  defineValue(conn, "write", checked(conn.write.bind(conn)), false);
  return Object.defineProperty(conn, "writable", {
    get: () => (writable ??= createWritable()),
    configurable: true,
  });
}
