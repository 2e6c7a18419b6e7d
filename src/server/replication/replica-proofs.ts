// A replica announces its own address, and sentinels and a demoted master then send a password there. A replica that logs
// in as a lesser user therefore proves to its master that it has the hashes of their passwords.
//
// Neither side trusts the other, so no message may confirm a guessed password. The proof is a Diffie-Hellman
// exchange in which each hash selects the base point P, as in SPEKE. The numbers a and b are random and secret.
//
//   REPLCONF CHALLENGE 1   the master replies with b·P for each of its hashes, each with its own b, and with a nonce
//   REPLCONF PROOF …       the replica sends a·P for each of its hashes, and a tag for each point of the challenge
//
// A tag is the digest of a·b·P, the nonce and the replica's address. The master can compute it from a·P only if both
// sides have used the same P. Each point thus tests one guess, like an AUTH.
//
// P is a raw digest, so it lies on the curve or on its twist, and every multiple of P shows which. That reveals one bit
// of each hash, which excludes half of all guesses offline. The bit is fixed, so further exchanges reveal no more.
import type { User, Users } from "../../acl/users.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { steadyMs } from "../../io/clock.ts";
import { digest, x25519 } from "../../io/hash.ts";
import { randomHex } from "../../io/random.ts";

/** Limits the work and the guesses of one message. */
const MAX_PASSWORDS = 256;
/** Limits the work of one INFO or FAILOVER, over all replicas. A multiplication takes about 0.3 ms. */
const MAX_MULTIPLICATIONS = 64;
const VALUE_DIGITS = 64;

interface Budget {
  multiplications: number;
}

interface BlindedHash {
  readonly secret: string;
  readonly point: string;
}

interface AnnouncedAddress {
  readonly ip: string;
  readonly port: number;
}

/** What a master knows about a replica's credentials. */
interface ReplicaCredentials extends AnnouncedAddress {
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

const tagOf = (shared: string, nonce: string, { ip, port }: AnnouncedAddress): string =>
  digest("sha256", `${shared} ${nonce} ${ip} ${port}`);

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
    const [pointsText, nonce = ""] = this.challenge.split(":", 2);
    const points = valuesIn(pointsText);
    if (points.length === 0 || hashes.join() === this.#provedHashes) return undefined;
    this.#provedHashes = hashes.join();
    const secret = randomHex(32);
    const tags = points.map((point) => tagOf(multiply(secret, point), nonce, this.address));
    return `${hashes.map((hash) => blind(secret, hash)).join("")}:${tags.join("")}`;
  }
}

/** The points of a master's challenges. All links share them, so that a new connection causes no multiplication. */
export class ChallengePoints {
  #byHash: ReadonlyMap<string, BlindedHash> = new Map();

  /** Returns the points of these hashes, and forgets all others. */
  update(hashes: readonly string[]): ReadonlyMap<string, BlindedHash> {
    const create = (hash: string, secret = randomHex(32)): BlindedHash => ({
      secret,
      point: blind(secret, hash),
    });
    this.#byHash = new Map(hashes.map((hash) => [hash, this.#byHash.get(hash) ?? create(hash)]));
    return this.#byHash;
  }
}

/** The master's side of one link. */
export class Challenge {
  /** The reply to REPLCONF CHALLENGE. */
  readonly text: string;
  /** When the current proof has arrived. */
  acceptedAtMs = 0;
  readonly #nonce = randomHex(16);
  /** The rules with which the replica has logged in. */
  readonly #login: User["rules"];
  #points: readonly string[] = [];
  #tags: readonly string[] = [];
  /** For each hash that INFO or FAILOVER has needed: its secret times the `#points` that have been tried. */
  readonly #shared = new Map<string, string[]>();

  constructor(
    private readonly blinded: ReadonlyMap<string, BlindedHash>,
    private readonly user: User,
  ) {
    this.#login = user.rules;
    this.text = `${Array.from(blinded.values(), ({ point }) => point).join("")}:${this.#nonce}`;
  }

  accept(proof: string): void {
    const [points, tags] = proof.split(":", 2);
    this.#points = valuesIn(points);
    this.#tags = valuesIn(tags);
    this.#shared.clear();
    this.acceptedAtMs = steadyMs();
  }

  /** Also returns false if the budget runs out. The next call then continues the search. */
  isProved(hash: string, address: AnnouncedAddress, budget: Budget): boolean {
    const secret = this.blinded.get(hash)?.secret;
    if (secret === undefined) return false;
    const index = [...this.blinded.keys()].indexOf(hash);
    const shared = this.#shared.get(hash) ?? [];
    this.#shared.set(hash, shared);
    for (let i = 0; i < this.#points.length; i++) {
      if (i === shared.length && budget.multiplications-- <= 0) return false;
      // A replica with the same users has the hash at the same index.
      shared[i] ??= multiply(secret, this.#points[(index + i) % this.#points.length]!);
      if (tagOf(shared[i]!, this.#nonce, address) === this.#tags[index]) return true;
    }
    return false;
  }

  /** True if the challenge lacks one of the hashes, and the replica's login would still work on a new link. */
  needsRenewal(hashes: readonly string[]): boolean {
    const { isEnabled, isPasswordless, passwordHashes } = this.user.rules;
    const hasSameLogin =
      isPasswordless === this.#login.isPasswordless && this.#login.passwordHashes.isSubsetOf(passwordHashes);
    return isEnabled && hasSameLogin && hashes.some((hash) => !this.blinded.has(hash));
  }
}

/** Returns the replicas to which a login with one of these password hashes reveals nothing new. */
export function verifiedAmong<Link extends ReplicaCredentials>(
  users: Users,
  links: readonly Link[],
  hashes: readonly string[],
): ReadonlySet<Link> {
  const budget: Budget = { multiplications: MAX_MULTIPLICATIONS };
  const isVerified = (link: Link): boolean =>
    hashes.length === 0 ||
    isAdministrator(users, link.user) ||
    hashes.some(
      (hash) => link.user.rules.passwordHashes.has(hash) || link.challenge?.isProved(hash, link, budget),
    );
  // Oldest first, or a client could use up every budget by repeating its proof.
  const acceptedAtMs = ({ challenge }: Link): number => challenge?.acceptedAtMs ?? 0;
  return new Set(links.toSorted((a, b) => acceptedAtMs(a) - acceptedAtMs(b)).filter(isVerified));
}
