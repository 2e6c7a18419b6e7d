// Chooses the address on which a host listens, and the one at which the other hosts reach it.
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
  /** The name in `bind`, if it has one. */
  readonly hostname: string | undefined;
  readonly isLoopbackOnly: boolean;
}

const isLoopback = (ip: string): boolean => isLocal({ path: undefined, remoteAddress: ip });
const withoutDash = (word: string): string => word.replace(/^-/, "");
const isName = (word: string): boolean => !Object.hasOwn(WILDCARDS, word) && !isIpAddress(word);

/** Rejects with a StartError if the address is unknown or ambiguous. */
export async function findOwnAddress(config: Config, peers: readonly Address[]): Promise<OwnAddress> {
  const words = config.text("bind").split(" ");
  const bind = await Promise.all(words.map(resolveWord));
  const addresses = bind.map(withoutDash);
  const index = Math.max(
    0,
    addresses.findIndex((address) => !isLoopback(address)),
  );
  const [word, first] = [withoutDash(words[index]!), addresses[index]!];
  const announced = config.text("cluster-announce-ip");
  const isWildcard = Object.hasOwn(WILDCARDS, first);
  return {
    bind,
    listenIp: isWildcard ? WILDCARDS[first]! : first,
    ip: announced || (isWildcard ? await findInterface(config, peers) : first),
    hostname: isName(word) ? word : undefined,
    isLoopbackOnly: addresses.every(isLoopback),
  };
}

async function resolveWord(word: string): Promise<string> {
  const name = withoutDash(word);
  if (!isName(name)) return word;
  const ip = await resolveHost(name);
  if (ip === undefined) throw new StartError(`cannot resolve the bind address ${name}`);
  return word.replace(name, ip);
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
