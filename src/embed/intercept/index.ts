// The entry point of `slotmesh/intercept`. api.ts documents it. Every test file pays for what this module imports.
import { LOOPBACK } from "../../io/intercept/routes.ts";
import { runtimeName } from "../../io/runtime.ts";
import { SET_UP_LINE } from "../../io/thread-state.ts";
import type { CommandReply, CommandsInDatabases, ReplyAs, ResetOptions } from "../api.ts";
import { addClientOptions, nodeClientOptions } from "../client-options.ts";
import { asHook } from "../hook.ts";
import { DEFAULT_PORT } from "../validation/redis-url.ts";
import type { ConfigurableServer } from "./api.ts";
import { installBunSpawnHooks } from "./child-hooks.ts";
import { ImplicitRoute } from "./implicit-route.ts";
import { readSettings } from "./settings.ts";

/** Under Jest, the server runs outside the test's realm, and `toStrictEqual` would reject its arrays. */
const withOwnArrays = (reply: CommandReply): CommandReply =>
  Array.isArray(reply) ? Array.from(reply, withOwnArrays) : reply;

function createServer(): ConfigurableServer {
  const route = new ImplicitRoute();
  if (runtimeName === "Bun") installBunSpawnHooks();
  const methods: Omit<ConfigurableServer, "ioredisOptions" | "nodeRedisOptions"> = {
    configure: (settings) => route.configure(readSettings(settings)),
    start: () => route.start(),
    command: async (...request) => withOwnArrays(await (await route.start()).command(...request)),
    commandIn: async <T>(...request: Parameters<CommandsInDatabases["commandIn"]>) =>
      withOwnArrays(await (await route.start()).commandIn(...request)) as ReplyAs<T>,
    reset: asHook(async (options) => (await route.ifStarted())?.reset(options as ResetOptions)),
    snapshot: async () => (await route.start()).snapshot(),
    restore: async (snapshot) => (await route.start()).restore(snapshot),
    clock: route.clock.methods,
  };
  const address = { host: LOOPBACK, port: DEFAULT_PORT, url: `redis://${LOOPBACK}:${DEFAULT_PORT}` };
  return addClientOptions(methods, () => {
    const password = String(route.settings.config?.["requirepass"] ?? "");
    return nodeClientOptions(address, { login: password === "" ? {} : { password } });
  });
}

/** A runner may load this module several times in one realm, and in both module formats. */
const realm = globalThis as unknown as Record<symbol, ConfigurableServer | undefined>;

export const server: ConfigurableServer = (realm[SET_UP_LINE] ??= createServer());
