// The entry point of `slotmesh/intercept`. api.ts documents it. Every test file pays for what this module imports.
import { LOOPBACK } from "../../io/intercept/routes.ts";
import { wallMs } from "../../io/time/real-time.ts";
import type { CommandReply, ResetOptions } from "../api.ts";
import { addClientOptions, nodeClientOptions } from "../client-options.ts";
import { asHook } from "../hook.ts";
import { DEFAULT_PORT } from "../validation/redis-url.ts";
import type { InterceptingServer } from "./api.ts";
import { ImplicitRoute } from "./implicit-route.ts";

/** Under Jest, the server runs outside the test's realm, and `toStrictEqual` would reject its arrays. */
const withOwnArrays = (reply: CommandReply): CommandReply =>
  Array.isArray(reply) ? Array.from(reply, withOwnArrays) : reply;

function createServer(): InterceptingServer {
  const route = new ImplicitRoute();
  const methods: Omit<InterceptingServer, "ioredisOptions" | "nodeRedisOptions"> = {
    start: () => route.start(),
    command: async (...request) => withOwnArrays(await (await route.start()).command(...request)),
    reset: asHook(async (options) => (await route.starting)?.reset(options as ResetOptions)),
    snapshot: async () => (await route.start()).snapshot(),
    restore: async (snapshot) => (await route.start()).restore(snapshot),
    clock: {
      advance: async (ms) => (await route.start()).clock.advance(ms),
      reset: async () => (await route.starting)?.clock.reset(),
      now: () => route.server?.clock.now() ?? wallMs(),
    },
  };
  const address = { host: LOOPBACK, port: DEFAULT_PORT, url: `redis://${LOOPBACK}:${DEFAULT_PORT}` };
  return addClientOptions(methods, () => nodeClientOptions(address, { login: {} }));
}

/** A runner may load this module several times in one realm, and in both module formats. */
const realm = globalThis as unknown as Record<symbol, InterceptingServer | undefined>;

export const server: InterceptingServer = (realm[Symbol.for("slotmesh.intercept")] ??= createServer());
