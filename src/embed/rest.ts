// Implements `handle.rest()`. A handle has one HTTP server, and one token for each distinct set of options.
import { DEFAULT_USER } from "../acl/users.ts";
import { textOrBytes } from "../base/byte-text.ts";
import type { RestBackend, TokenOptions } from "../http/rest/options.ts";
import { RestServer } from "../http/rest/server.ts";
import { accessOf } from "../http/rest/target-access.ts";
import { reasonOf } from "../io/reason.ts";
import type { RestEndpoint } from "./api.ts";
import { dataNodesOf, type HandleNodes } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import type { Services } from "./services.ts";
import { readOptions, readString } from "./validation/arguments.ts";
import { ArgumentError, invalid } from "./validation/values.ts";

export async function openRest(
  deployment: HandleNodes,
  services: Services,
  options: unknown,
): Promise<RestEndpoint> {
  const login = readLogin(options ?? {});
  // Simulated browsers such as happy-dom send an Origin. A real web page cannot guess a random token.
  const server = await services.open("rest", () =>
    RestServer.start(backendOf(deployment), { origins: ["*"] }),
  );
  try {
    return { url: server.url, token: await server.addToken(withRequirepass(login, deployment)) };
  } catch (error) {
    const reason = reasonOf(error);
    if (!/NOAUTH|WRONGPASS/.test(reason)) throw error;
    throw new Error(`rest() ${reason} (pass the username and password of an enabled user)`, { cause: error });
  }
}

/** An invalid value is never ignored, because the token could then permit more than the caller intends. */
function readLogin(value: unknown): TokenOptions {
  const options = readOptions("rest", value, ["username", "password", "readOnly"]);
  const { readOnly = false, password } = options;
  if (typeof readOnly !== "boolean") throw invalid("readOnly", "a boolean", readOnly);
  if (password !== undefined && typeof password !== "string")
    throw new ArgumentError("password must be a string");
  const username = readString("username", options.username ?? DEFAULT_USER);
  return { username: username === DEFAULT_USER ? undefined : username, password, readOnly };
}

function withRequirepass(login: TokenOptions, deployment: HandleNodes): TokenOptions {
  if (login.username !== undefined || login.password !== undefined) return login;
  return { ...login, password: textOrBytes(someDataNode(deployment).running.config.text("requirepass")) };
}

function someDataNode(deployment: HandleNodes): EmbeddedNode {
  const nodes = dataNodesOf(deployment);
  return nodes.find(({ isRunning }) => isRunning) ?? nodes[0]!;
}

function backendOf(deployment: HandleNodes): RestBackend {
  const access = accessOf(someDataNode(deployment).clientSettings);
  const addressesOf = (nodes: readonly EmbeddedNode[]): RestBackend["addresses"] =>
    nodes.map(({ host, port }) => ({ host, port }));
  if (deployment.kind !== "sentinels") {
    const addresses = addressesOf(dataNodesOf(deployment));
    return { ...access, addresses, isCluster: deployment.kind === "cluster" };
  }
  const { sentinels, shards } = deployment;
  const sentinel = { ...accessOf(sentinels[0]!.clientSettings), masterName: shards[0]!.name };
  return { ...access, addresses: addressesOf(sentinels), sentinel };
}
