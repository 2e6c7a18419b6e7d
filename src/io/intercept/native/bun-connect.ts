// Diverts `Bun.connect` to the gateway.
import { threadState } from "../../thread-state.ts";
import { Gateway, type GatewayAccess, greetingFor } from "../gateway.ts";
import { defineValue, patch } from "../patch.ts";
import { findRoute, LOOPBACK, originalHost, table, originalHostOption } from "../routes.ts";
import { type Destination, OutputWatch } from "../unhandled.ts";

type Options = Bun.TCPSocketConnectOptions & { readonly unix?: string; readonly host?: string };
type Connect = (options: Options) => Promise<Bun.Socket>;

/** Opens the gateway on first use. It stays open, so that no other program gets the port to which clients reconnect. */
export const bunGateway = (): GatewayAccess => threadState("bun-gateway", () => new Gateway(findRoute));

export const hookBunConnect = (): (() => void) =>
  patch<Connect>(Bun, "connect", (connect) => (options) => {
    if (table.routes.length === 0 || !options?.socket || !(options.unix || options.port))
      return connect(options);
    const watching = (to: Destination): Options => withOpen(options, (socket) => watch(socket, to));
    if (options.unix) return connect(watching({ path: options.unix }));
    const [host, port] = [originalHost(options.hostname ?? options.host ?? ""), Number(options.port)];
    if (findRoute(host, port) === undefined)
      return connect({ ...watching({ host, port }), ...originalHostOption(options.hostname) });
    return divert(connect, options, host, port);
  });

async function divert(connect: Connect, options: Options, host: string, port: number): Promise<Bun.Socket> {
  const gateway = bunGateway();
  const withGreeting = withOpen(options, (socket) => socket.write(greetingFor(gateway, { host, port })));
  const socket = await connect({ ...withGreeting, hostname: LOOPBACK, port: gateway.port, tls: false });
  if (options.tls) options.socket.handshake?.(socket, true, null);
  return socket;
}

/** Adds a function that runs before the application's `open` handler. */
function withOpen(options: Options, prepare: (socket: Bun.Socket) => void): Options {
  function open(this: unknown, socket: Bun.Socket): unknown {
    prepare(socket);
    return options.socket.open?.call(this, socket);
  }
  return {
    ...options,
    socket: Object.create(options.socket, { open: { value: open } }) as Options["socket"],
  };
}

function watch(socket: Bun.Socket, to: Destination): void {
  const output = new OutputWatch(to);
  for (const name of ["write", "end"] as const) {
    const send = socket[name];
    const checked = (...args: unknown[]): unknown => {
      const refusal = output.check(args[0], typeof args[1] === "number" ? args[1] : 0);
      if (refusal !== undefined && args.length > 0) throw refusal;
      return Reflect.apply(send, socket, args);
    };
    defineValue(socket, name, checked, false);
  }
  const upgrade = socket.upgradeTLS.bind(socket);
  const watchedUpgrade: typeof upgrade = (options) => {
    const [raw, secure] = upgrade(options);
    watch(secure as Bun.Socket, to);
    return [raw, secure];
  };
  defineValue(socket, "upgradeTLS", watchedUpgrade, false);
}
