// A replica announces its own address, and sentinels and a demoted master then send a password there. A replica that logs
// in as a lesser user therefore proves to its master that it has the hashes of their passwords.
//
// Neither side trusts the other, so no message may allow a test of password guesses. The proof is a Diffie-Hellman
// exchange in which each hash selects the base point P, as in SPEKE. The numbers a and b are random and secret.
//
//   REPLCONF CHALLENGE 1   the master replies with b·P for each of its hashes, each with its own b
//   REPLCONF PROOF …       the replica sends a·P for each of its hashes, and a tag for each point of the challenge
//
// A tag is the digest of a·b·P and the replica's address. The master can compute it from a·P only if both sides have
// used the same P. Each point thus tests one guess, like an AUTH.
import type { User, Users } from "../../acl/users.ts";
import { digest, x25519 } from "../../io/hash.ts";
import { randomHex } from "../../io/random.ts";
import { bytesOf } from "../../resp/byte-text.ts";

/** Limits the work and the guesses of one message. */
const MAX_PASSWORDS = 256;
const VALUE_DIGITS = 64;

interface AnnouncedAddress {
  readonly ip: string;
  readonly port: number;
}

/** What a master knows about a replica's credentials. */
export interface ReplicaCredentials extends AnnouncedAddress {
  /** The user of the replica's connection. */
  readonly user: User;
  readonly challenge: Challenge | undefined;
}

const valuesIn = (text = ""): string[] =>
  text.slice(0, MAX_PASSWORDS * VALUE_DIGITS).match(/[0-9a-f]{64}/g) ?? [];

/** Returns a random value for an invalid point, so that no tag matches. */
const multiply = (secret: string, point: string): string => x25519(secret, point) ?? randomHex(32);

const blind = (secret: string, hash: string): string =>
  multiply(secret, digest("sha256", `slotmesh replica proof ${hash}`));

const tagOf = (shared: string, { ip, port }: AnnouncedAddress): string =>
  digest("sha256", `${shared} ${ip} ${port}`);

/** Such a user needs no proof, because it can give itself any access. */
export const isAdministrator = (users: Users, user: User | undefined): boolean =>
  user !== undefined && users.mayRun(user, "acl|setuser");

/** Returns the hash of `masterauth`, if it is set. */
export const masterauthHashes = ({ environment }: Users, masterauth: string): string[] =>
  masterauth === "" ? [] : [environment.hashPassword(bytesOf(masterauth))];

/** Returns the hashes of the passwords that a demoted master, or a reader of INFO, may send to a replica. */
export function provableHashes(users: Users, masterauth: string): string[] {
  const senders = users.all().filter((user) => users.mayRun(user, "info") || users.mayRun(user, "psync"));
  const hashes = senders.flatMap(({ rules }) => Array.from(rules.passwordHashes));
  return [...new Set([...masterauthHashes(users, masterauth), ...hashes])].slice(0, MAX_PASSWORDS);
}

/** The replica's side of one link. */
export class Prover {
  #provedHashes = "";

  constructor(
    private readonly challenge: string,
    private readonly address: AnnouncedAddress,
  ) {}

  /** Returns the argument of REPLCONF PROOF, or undefined if the master needs no new proof. */
  takeProof(hashes: readonly string[]): string | undefined {
    const points = valuesIn(this.challenge);
    if (points.length === 0 || hashes.join() === this.#provedHashes) return undefined;
    this.#provedHashes = hashes.join();
    const secret = randomHex(32);
    const tags = points.map((point) => tagOf(multiply(secret, point), this.address));
    return `${hashes.map((hash) => blind(secret, hash)).join("")}:${tags.join("")}`;
  }
}

/** The master's side of one link. */
export class Challenge {
  /** The reply to REPLCONF CHALLENGE. */
  readonly text: string;
  readonly #secrets: readonly string[];
  /** The rules with which the replica has logged in. */
  readonly #login: User["rules"];
  #points: readonly string[] = [];
  #tags: readonly string[] = [];
  /** For each hash that INFO or FAILOVER has needed: its secret times each of `#points`. */
  readonly #shared = new Map<string, readonly string[]>();

  constructor(
    private readonly hashes: readonly string[],
    private readonly user: User,
  ) {
    this.#login = user.rules;
    this.#secrets = hashes.map(() => randomHex(32));
    this.text = hashes.map((hash, i) => blind(this.#secrets[i]!, hash)).join("");
  }

  accept(proof: string): void {
    const [points, tags] = proof.split(":", 2);
    this.#points = valuesIn(points);
    this.#tags = valuesIn(tags);
    this.#shared.clear();
  }

  isProved(hash: string, address: AnnouncedAddress): boolean {
    const index = this.hashes.indexOf(hash);
    const [secret, tag] = [this.#secrets[index], this.#tags[index]];
    if (secret === undefined) return false;
    const shared = this.#shared.get(hash) ?? this.#points.map((point) => multiply(secret, point));
    this.#shared.set(hash, shared);
    return shared.some((value) => tagOf(value, address) === tag);
  }

  /** True if the challenge lacks one of the hashes, and the replica's login would still work on a new link. */
  needsRenewal(hashes: readonly string[]): boolean {
    const { isEnabled, isPasswordless, passwordHashes } = this.user.rules;
    const hasSameLogin =
      isPasswordless === this.#login.isPasswordless && this.#login.passwordHashes.isSubsetOf(passwordHashes);
    return isEnabled && hasSameLogin && hashes.some((hash) => !this.hashes.includes(hash));
  }
}

/** True if a login with one of these password hashes reveals nothing new to the replica. */
export const mayReceiveLogin = (users: Users, link: ReplicaCredentials, hashes: readonly string[]): boolean =>
  hashes.length === 0 ||
  isAdministrator(users, link.user) ||
  hashes.some((hash) => link.user.rules.passwordHashes.has(hash) || link.challenge?.isProved(hash, link));
