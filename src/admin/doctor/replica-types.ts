// Asks replicas whether they can store the module types that their master has. It sends nothing while the master
// has no such keys.
import { CommandLink, withLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import { UNCONFIRMED_REPLICAS_FIELD } from "../../replication/rdb-support.ts";
import { missingTypes, typesInUse } from "../type-support.ts";
import type { Fields, TypeGap } from "./facts.ts";
import { TIMEOUT_MS } from "./node-reader.ts";

/** Returns no gap if the connection fails, because other checks report a node that is down. */
export async function askMember(
  address: string,
  replica: CommandLink | undefined,
  masterInfo: Fields | undefined,
): Promise<TypeGap[]> {
  if (replica === undefined) return [];
  const types = await missingTypes(replica, typesInUse(masterInfo)).catch(() => []);
  return types.length === 0 ? [] : [{ address, types, isCertain: true }];
}

/**
 * Connects to the replicas that a standalone master has listed as unconfirmed. It sends no password, because a
 * replica chooses the address that it announces. Redis answers the probes before a login.
 */
export async function askUnconfirmed(master: Target, info: Fields | undefined): Promise<TypeGap[]> {
  const inUse = typesInUse(info);
  const ask = async (address: string): Promise<TypeGap> => {
    const colon = address.lastIndexOf(":");
    const target = { tls: master.tls, host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
    const types = await withLink(CommandLink.open(target, TIMEOUT_MS, TIMEOUT_MS), (link) =>
      missingTypes(link, inUse),
    ).catch(() => undefined);
    return { address, types: types ?? inUse, isCertain: types !== undefined };
  };
  const addresses = info?.get(UNCONFIRMED_REPLICAS_FIELD)?.split(" ") ?? [];
  // A client without a listening port is not a server.
  const gaps = await Promise.all(addresses.filter((address) => /:[1-9]\d*$/.test(address)).map(ask));
  return gaps.filter(({ types }) => types.length > 0);
}
