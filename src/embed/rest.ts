// Implements `handle.rest()`.
import type { RestEndpoint } from "./api.ts";
import type { Deployment } from "./deployment.ts";
import type { Services } from "./services.ts";

export function openRest(
  _deployment: Deployment,
  _services: Services,
  _options: unknown,
): Promise<RestEndpoint> {
  return Promise.reject(new Error("rest() is not supported yet"));
}
