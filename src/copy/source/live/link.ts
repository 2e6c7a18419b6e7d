// Opens the connections that read the keys of a live server.
import { CommandLink } from "../../../client/command-link.ts";
import type { Target } from "../../../client/resp-client.ts";
import { REPLY_TIMEOUT_MS } from "../../deployment.ts";

const CONNECT_TIMEOUT_MS = 30_000;

/** Starts connecting. */
export function createReadingLink(target: Target): CommandLink {
  const link = new CommandLink(target, CONNECT_TIMEOUT_MS, REPLY_TIMEOUT_MS);
  // Reading must not protect keys from eviction. Redis before 7.2 rejects the command.
  link.ask("CLIENT", "NO-TOUCH", "ON").catch(() => {});
  return link;
}
