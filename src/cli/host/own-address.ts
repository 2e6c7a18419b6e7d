// Chooses the address on which a host listens, and the one at which the other hosts reach it.
import { canAnnounce } from "../../admin/host/addresses.ts";
import type { Address } from "../../client/address.ts";
import { isIpAddress } from "../../cluster/ip-address.ts";
import type { Config } from "../../config/config.ts";
import { resolveHost } from "../../io/dns.ts";
import { machineAddresses } from "../../io/process.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import { StartError } from "../../io/serving/start-error.ts";

const WILDCARDS: Readonly<Record<string, string>> = {
  "*": "0.0.0.0",
  "0.0.0.0": "0.0.0.0",
  "::*": "::",
  "::": "::",
};

export interface OwnAddress {
  /** The words of `bind`, with names resolved. */
  readonly bind: readonly string[];
  /** The first address of `bind`, which may be a wildcard. */
  readonly listenIp: string;
  /** The address that the nodes announce. */
  readonly ip: string;
  /** The name in `bind`, if it has one that the nodes can announce. */
  readonly hostname: string | undefined;
  readonly isLoopbackOnly: boolean;
}

const isLoopback = (ip: string): boolean => isLocal({ path: undefined, remoteAddress: ip });
const withoutDash = (word: string): string => word.replace(/^-/, "");
const isName = (word: string): boolean => !Object.hasOwn(WILDCARDS, word) && !isIpAddress(word);

/** Debian and Ubuntu map the machine's own name to a loopback address in /etc/hosts. */
const isMachineName = (name: string, ip: string): boolean =>
  isName(name) && name !== "localhost" && isLoopback(ip);

/** Rejects with a StartError if the address is unknown or ambiguous. */
export async function findOwnAddress(config: Config, peers: readonly Address[]): Promise<OwnAddress> {
  const words = config.text("bind").split(" ");
  const peerIps = await Promise.all(peers.map(({ host }) => resolveHost(host)));
  const remotePeer = peers.find((_, i) => peerIps[i] !== undefined && !isLoopback(peerIps[i]));
  const resolveWord = async (word: string): Promise<string> => {
    const name = withoutDash(word);
    const ip = isName(name) ? await resolveHost(name) : name;
    if (ip === undefined) throw new StartError(`cannot resolve the bind address ${name}`);
    const isMisleading = remotePeer !== undefined && isMachineName(name, ip);
    return word.replace(name, isMisleading ? await findInterface(config, peers) : ip);
  };
  const bind = await Promise.all(words.map(resolveWord));
  const addresses = bind.map(withoutDash);
  if (remotePeer !== undefined && addresses.every(isLoopback))
    throw new StartError(
      `the peer ${remotePeer.host} cannot reach a host on loopback: pass this machine's address in --bind`,
    );
  const index = Math.max(
    0,
    addresses.findIndex((address) => !isLoopback(address)),
  );
  const [word, first] = [withoutDash(words[index]!), addresses[index]!];
  const announced = config.text("cluster-announce-ip");
  const isWildcard = Object.hasOwn(WILDCARDS, first);
  const needsName =
    config.value("cluster-preferred-endpoint-type") === "hostname" &&
    config.isDefault("cluster-announce-hostname");
  if (needsName && isName(word) && !canAnnounce(word))
    throw new StartError(
      `clients cannot be redirected to ${word}: cluster-preferred-endpoint-type hostname needs a name of letters, digits, hyphens and dots in --bind`,
    );
  return {
    bind,
    listenIp: isWildcard ? WILDCARDS[first]! : first,
    ip: announced || (isWildcard ? await findInterface(config, peers) : first),
    hostname: canAnnounce(word) ? word : undefined,
    isLoopbackOnly: addresses.every(isLoopback),
  };
}

/** Resolves the name of a peer or a node. The machine's own name gives the address that the host announces. */
export async function resolvePeer({ ip: ownIp }: OwnAddress, name: string): Promise<string | undefined> {
  const ip = await resolveHost(name);
  return ip !== undefined && isMachineName(name, ip) && !isLoopback(ownIp) ? ownIp : ip;
}

/** Returns the machine's address that is listed among the peers, or else its only IPv4 address. */
async function findInterface(config: Config, peers: readonly Address[]): Promise<string> {
  const own = [...machineAddresses()].filter((ip) => !isLoopback(ip));
  const names = [config.text("cluster-announce-hostname"), ...peers.map(({ host }) => host)].filter(Boolean);
  const listed = (await Promise.all(names.map(resolveHost))).find(
    (ip) => ip !== undefined && own.includes(ip),
  );
  const [only = "127.0.0.1", ...more] = own.filter((ip) => !ip.includes(":"));
  if (listed === undefined && more.length > 0)
    throw new StartError(
      `this machine has several addresses (${[only, ...more].join(", ")}): name one in --bind or --cluster-announce-ip`,
    );
  return listed ?? only;
}
