// Knows which server of a deployment has a key, follows redirects, and owns the connections to those servers.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { OperatorError } from "../../../client/errors.ts";
import type { Redirect } from "../../../client/redirect.ts";
import type { Target } from "../../../client/resp-client.ts";
import type { Deployment } from "../../deployment.ts";
import { keySlot, layoutOf, type SlotLayout } from "../../key-slots.ts";
import { createReadingLink } from "./link.ts";
import type { CommandLink } from "../../../client/command-link.ts";

export class KeyRoutes {
  readonly #owners: Target[];
  readonly #layout: SlotLayout;
  /** By address. */
  readonly #sharedLinks = new Map<string, CommandLink>();
  readonly #ownLinks = new Set<CommandLink>();
  #isClosed = false;

  constructor(private readonly deployment: Deployment) {
    this.#layout = layoutOf(deployment.shards);
    this.#owners = Array.from({ length: SLOT_COUNT }, () => deployment.entry);
    for (const { slots, target } of deployment.shards)
      for (const { start, end } of slots) this.#owners.fill(target, start, end + 1);
  }

  ownerOf(database: number, key: Uint8Array): Target {
    return this.#owners[this.deployment.isCluster ? keySlot(this.#layout, database, key) : 0]!;
  }

  /** Returns the server to ask instead of `from`. After MOVED, that server is the slot's owner. */
  follow(from: Target, database: number, key: Uint8Array, { kind, host, port }: Redirect): Target {
    const { target } = this.linkTo({ ...from, host: host || from.host, port });
    if (kind === "MOVED") this.#owners[keySlot(this.#layout, database, key)] = target;
    return target;
  }

  /** Replaces a closed connection, because a server may close an idle client. */
  linkTo(target: Target): CommandLink {
    this.requireOpen();
    const address = `${target.host}:${target.port}`;
    if (this.#sharedLinks.get(address)?.isClosed !== false)
      this.#sharedLinks.set(address, createReadingLink(target));
    return this.#sharedLinks.get(address)!;
  }

  /** Runs `use` on a connection that carries no other requests. */
  async withOwnLink<T>(target: Target, use: (link: CommandLink) => Promise<T>): Promise<T> {
    this.requireOpen();
    const link = createReadingLink(target);
    this.#ownLinks.add(link);
    return await use(link).finally(() => {
      link.close();
      this.#ownLinks.delete(link);
    });
  }

  requireOpen(): void {
    if (this.#isClosed) throw new OperatorError("the connections for reading keys were closed");
  }

  close(): void {
    this.#isClosed = true;
    for (const link of [...this.#sharedLinks.values(), ...this.#ownLinks]) link.close();
  }
}
