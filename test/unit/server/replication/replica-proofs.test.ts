// Tests the exchange with which a replica proves password hashes to its master.
import { expect, test } from "bun:test";
import type { User } from "../../../../src/acl/users.ts";
import { digest } from "../../../../src/io/hash.ts";
import { Challenge, Prover } from "../../../../src/server/replication/replica-proofs.ts";

const ADDRESS = { ip: "10.0.0.2", port: 6379 };
const [OWN, SENTINEL, OTHER] = ["own", "sentinel", "other"];
const ZERO = "0".repeat(64);

const createChallenge = (): Challenge => new Challenge([OWN, SENTINEL], {} as User);
const proofOf = (text: string, hashes: readonly string[]): string =>
  new Prover(text, ADDRESS).takeProof(hashes)!;

function provedBy(prove: (text: string) => string): string[] {
  const challenge = createChallenge();
  challenge.accept(prove(challenge.text));
  return [OWN, SENTINEL, OTHER].filter((hash) => challenge.isProved(hash, ADDRESS));
}

test("a replica proves exactly the hashes that both sides have, in any order", () => {
  expect(provedBy((text) => proofOf(text, [OTHER, SENTINEL, OWN]))).toEqual([OWN, SENTINEL]);
  expect(provedBy((text) => proofOf(text, [OWN, OTHER]))).toEqual([OWN]);
});

test("two challenges for the same hashes have no value in common", () => {
  expect(new Set((createChallenge().text + createChallenge().text).match(/.{64}/g)).size).toBe(4);
});

test("the tag of one hash does not prove another", () => {
  expect(provedBy((text) => proofOf(text.slice(0, 64).repeat(2), [OWN]))).toEqual([OWN]);
});

test.each<[string, (text: string) => string]>([
  ["for another challenge", () => proofOf(createChallenge().text, [OWN, SENTINEL])],
  ["that repeats the challenge", (text) => `${text}:${text}`],
  ["with a point of small order", () => `${ZERO}:${digest("sha256", `${ZERO} 10.0.0.2 6379`).repeat(2)}`],
  ["without tags", (text) => proofOf(text, [OWN, SENTINEL]).split(":")[0]!],
  ["that is malformed", () => "x:\xff:"],
])("a proof %s proves nothing", (_, prove) => {
  expect(provedBy(prove)).toEqual([]);
});

test("only the first 256 values of a message count", () => {
  const guesses = (count: number): string => "9".repeat(64 * count);
  expect(provedBy((text) => guesses(255) + proofOf(text, [SENTINEL]))).toEqual([SENTINEL]);
  expect(provedBy((text) => guesses(256) + proofOf(text, [SENTINEL]))).toEqual([]);
  expect(proofOf(guesses(300), [OWN]).split(":")[1]).toHaveLength(256 * 64);
});

test("a replica answers again only after its hashes have changed, and never an empty challenge", () => {
  const prover = new Prover(createChallenge().text, ADDRESS);
  const answers = [[OWN], [OWN], [OWN, SENTINEL]].map((hashes) => prover.takeProof(hashes) !== undefined);
  expect(answers).toEqual([true, false, true]);
  expect(new Prover("OK", ADDRESS).takeProof([OWN])).toBeUndefined();
});
