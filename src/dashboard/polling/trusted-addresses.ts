// Decides which addresses of a standalone server or a Sentinel set may receive the monitor's password. A replica
// announces its own address, so any client that may replicate could otherwise collect that password.
import { checkedInfo, checkRequests, marksReplicas } from "../../acl/replica-check.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { byteText, fromUnicode } from "../../base/byte-text.ts";
import { addressText } from "../../client/address.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { ignoreNodeFailure } from "../../client/errors.ts";
import { readInfo } from "../../client/info.ts";
import { type Info, numberedIn } from "../../resp/info-fields.ts";
import type { LocatedMember, MonitorTarget, NodeAddress } from "./source.ts";

export const UNTRUSTED = {
  kind: "unreachable",
  reason:
    "this replica has not proved that it knows the dashboard's password. If you trust it, add its address to slotmesh dashboard",
} as const;

export class TrustedAddresses {
  readonly #trusted: Set<string>;

  constructor(private readonly deployment: MonitorTarget) {
    this.#trusted = new Set([...deployment.seeds, ...(deployment.trusted ?? [])].map(addressText));
  }

  has(address: NodeAddress): boolean {
    return (
      this.#trusted.has(addressText(address)) || this.deployment.targetOf(address).password === undefined
    );
  }

  /**
   * Adds the members that a sentinel or a server's configuration names, and the replicas that their masters verify.
   * @param linkTo returns the monitor's connection to a member
   */
  async update(
    members: readonly LocatedMember[],
    linkTo: (address: NodeAddress) => CommandLink | undefined,
  ): Promise<void> {
    const masterIds = new Set(members.map(({ masterId }) => masterId));
    for (const { id, address, role } of members)
      if (role !== "replica" || masterIds.has(id)) this.#trusted.add(addressText(address));
    const pending = new Set(
      members.filter(({ address }) => !this.has(address)).map(({ masterId }) => masterId),
    );
    const links = members.flatMap(({ id, address }) => (pending.has(id) ? (linkTo(address) ?? []) : []));
    const verified = await Promise.all(
      links.map((link) => verifiedReplicasOf(link).catch(ignoreNodeFailure)),
    );
    for (const address of verified.flatMap((addresses) => addresses ?? [])) this.#trusted.add(address);
  }
}

async function verifiedReplicasOf(link: CommandLink): Promise<string[]> {
  const info = await readInfo(link, "server", "replication");
  if (marksReplicas(info)) return unmarkedReplicasIn(info);
  const { username = DEFAULT_USER } = link.target;
  const user = username instanceof Uint8Array ? byteText(username) : fromUnicode(String(username));
  const replies = await Promise.all(checkRequests(user, info).map((request) => link.ask(...request)));
  return unmarkedReplicasIn(checkedInfo(user, replies));
}

const unmarkedReplicasIn = (info: Info | undefined): string[] =>
  [...numberedIn(info, "slave").values()]
    .filter((replica) => !replica.has("unverified"))
    .map((replica) => addressText({ host: replica.get("ip") ?? "", port: Number(replica.get("port")) }));
