// A replica announces its own address, and sentinels and a demoted master then send a password there. Any client that
// may replicate could collect passwords in that way. A replica therefore proves to its master that it has the hash of
// each password, as a node of the same deployment does.
import { bytesOf } from "../resp/byte-text.ts";
import type { User, Users } from "./users.ts";

/** The prefix of the `REPLCONF capa` value with the concatenated proofs. */
export const PROOFS_CAPABILITY = "slotmesh-proofs=";
const PROOF_DIGITS = 32;

/** What a master knows about a replica's credentials. */
export interface ReplicaCredentials {
  /** The user of the replica's connection. */
  readonly user: User;
  readonly proofs: string;
}

const proofOf = ({ environment }: Users, hash: string): string =>
  environment.hashPassword(bytesOf(`${PROOFS_CAPABILITY}${hash}`)).slice(0, PROOF_DIGITS);

/** Such a user needs no proof, because it can give itself any access. */
const isAdministrator = (users: Users, user: User | undefined): boolean =>
  user !== undefined && users.mayRun(user, "acl|setuser");

/** Returns the proofs of a replica that logs in as `masteruser`. */
export function replicaProofsOf(users: Users, masteruser: string): string {
  if (isAdministrator(users, users.get(masteruser))) return "";
  const hashes = users.all().flatMap(({ rules }) => Array.from(rules.passwordHashes));
  return hashes.map((hash) => proofOf(users, hash)).join("");
}

/** True if a login with one of these password hashes reveals nothing new to the replica. */
export const mayReceiveLogin = (
  users: Users,
  { user, proofs }: ReplicaCredentials,
  hashes: readonly string[],
): boolean =>
  hashes.length === 0 ||
  isAdministrator(users, user) ||
  hashes.some((hash) => user.rules.passwordHashes.has(hash) || proofs.includes(proofOf(users, hash)));
