// Tests the exchange with which a replica proves password hashes to its master.
import { expect, spyOn, test } from "bun:test";
import type { User, Users } from "../../../../src/acl/users.ts";
import * as clock from "../../../../src/io/clock.ts";
import * as hashing from "../../../../src/io/hash.ts";
import {
  Challenge,
  ChallengePoints,
  Prover,
  verifiedAmong,
} from "../../../../src/server/replication/replica-proofs.ts";

const ADDRESS = { ip: "10.0.0.2", port: 6379 };
const [OWN, SENTINEL, OTHER] = ["own", "sentinel", "other"];
const ZERO = "0".repeat(64);

const LESSER = { rules: { passwordHashes: new Set([OWN]) } } as unknown as User;
const USERS = { mayRun: () => false } as unknown as Users;

const guesses = (count: number): string => "9".repeat(64 * count);
const createChallenge = (points = new ChallengePoints()): Challenge =>
  new Challenge(points.update([OWN, SENTINEL]), LESSER);
const proofOf = (text: string, hashes: readonly string[]): string =>
  new Prover(text, ADDRESS).takeProof(hashes)!;

function provedBy(prove: (text: string) => string): string[] {
  const challenge = createChallenge();
  challenge.accept(prove(challenge.text));
  return [OWN, SENTINEL, OTHER].filter((hash) =>
    challenge.isProved(hash, ADDRESS, { multiplications: Infinity }),
  );
}

test("a replica proves exactly the hashes that both sides have, in any order", () => {
  expect(provedBy((text) => proofOf(text, [OTHER, SENTINEL, OWN]))).toEqual([OWN, SENTINEL]);
  expect(provedBy((text) => proofOf(text, [OWN, OTHER]))).toEqual([OWN]);
});

test("the challenges of two masters with the same hashes have no value in common", () => {
  expect(
    new Set((createChallenge().text.split(":")[0]! + createChallenge().text.split(":")[0]!).match(/.{64}/g))
      .size,
  ).toBe(4);
});

test("the tag of one hash does not prove another", () => {
  expect(provedBy((text) => proofOf(text.slice(0, 64).repeat(2) + text.slice(128), [OWN]))).toEqual([OWN]);
});

test.each<[string, (text: string) => string]>([
  ["for another challenge", () => proofOf(createChallenge().text, [OWN, SENTINEL])],
  ["that repeats the challenge", (text) => `${text}:${text}`],
  [
    "with a point of small order",
    (text) => `${ZERO}:${hashing.digest("sha256", `${ZERO} ${text.split(":")[1]} 10.0.0.2 6379`).repeat(2)}`,
  ],
  ["without tags", (text) => proofOf(text, [OWN, SENTINEL]).split(":")[0]!],
  ["that is malformed", () => "x:\xff:"],
])("a proof %s proves nothing", (_, prove) => {
  expect(provedBy(prove)).toEqual([]);
});

test("only the first 256 values of a message count", () => {
  expect(provedBy((text) => guesses(255) + proofOf(text, [SENTINEL]))).toEqual([SENTINEL]);
  expect(provedBy((text) => guesses(256) + proofOf(text, [SENTINEL]))).toEqual([]);
  expect(proofOf(guesses(300), [OWN]).split(":")[1]).toHaveLength(256 * 64);
});

test("a master's second challenge costs no multiplication, and rejects the proof for its first", () => {
  const points = new ChallengePoints();
  const proof = proofOf(createChallenge(points).text, [OWN, SENTINEL]);
  using x25519 = spyOn(hashing, "x25519");
  const second = createChallenge(points);
  expect(x25519).not.toHaveBeenCalled();
  second.accept(proof);
  expect(second.isProved(SENTINEL, ADDRESS, { multiplications: Infinity })).toBe(false);
});

test("long proofs that keep arriving neither stall a check nor hide a later replica", () => {
  let nowMs = 0;
  using steadyMs = spyOn(clock, "steadyMs");
  steadyMs.mockImplementation(() => ++nowMs);
  const links = Array.from({ length: 4 }, () => ({ ...ADDRESS, user: LESSER, challenge: createChallenge() }));
  const replica = links.at(-1)!;
  const flood = (): void => {
    for (const { challenge } of links.slice(0, -1)) challenge.accept(`${guesses(256)}:${guesses(2)}`);
  };
  flood();
  replica.challenge.accept(guesses(100) + proofOf(replica.challenge.text, [SENTINEL]));
  using x25519 = spyOn(hashing, "x25519");
  const verdicts = Array.from({ length: 3 }, () => {
    x25519.mockClear();
    const verified = verifiedAmong(USERS, links, [SENTINEL]);
    expect(x25519).toHaveBeenCalledTimes(64);
    flood();
    return [...verified];
  });
  expect(verdicts).toEqual([[], [], [replica]]);
});

test("a replica answers again only after its hashes have changed, and never an empty challenge", () => {
  const prover = new Prover(createChallenge().text, ADDRESS);
  const answers = [[OWN], [OWN], [OWN, SENTINEL]].map((hashes) => prover.takeProof(hashes) !== undefined);
  expect(answers).toEqual([true, false, true]);
  expect(new Prover("OK", ADDRESS).takeProof([OWN])).toBeUndefined();
});
