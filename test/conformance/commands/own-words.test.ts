// Checks that slotmesh describes its commands in its own words: no long sentence in COMMAND DOCS, COMMAND or a
// HELP reply occurs in the same replies of Redis or Valkey.
import { beforeAll, expect, test } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import { fileScope } from "../../support/cleanup.ts";
import { FORMULA } from "../../support/commands/prose.ts";
import { hasPeer, peerProgram, PEERS, startPeer } from "../../support/peers.ts";
import { redisSentinel, startSentinel } from "../../support/replication/sentinels.ts";
import { plain, type Plain } from "../../support/resp.ts";
import { type Server, start, startSlotmesh } from "../../support/servers.ts";

const MIN_SENTENCE_LENGTH = 40;
/** Matches a text that consists only of big-O formulas. */
const BARE_FORMULA = new RegExp(`^(?:${FORMULA.source}[ +]*)+$`);

const scope = fileScope();
const FLAGS = { "cluster-enabled": "yes", "enable-debug-command": "yes" };
const CONTAINERS = commandTable.rows
  .filter(({ fullName }) => fullName.endsWith("|help"))
  .map(({ fullName }) => fullName.replace("|help", ""));

const textsOf = (reply: Plain): string[] =>
  Array.isArray(reply) ? reply.flatMap(textsOf) : typeof reply === "string" ? [reply] : [];

/** Returns the long sentences of a text. Differences in case, spacing and the final period are removed. */
function sentencesOf(text: string): string[] {
  return text
    .trim()
    .split(/(?<=[.;!?])\s+/)
    .filter((sentence) => sentence.length >= MIN_SENTENCE_LENGTH)
    .map((sentence) => sentence.replace(/[.;!?]+$/, "").replaceAll(/\s+/g, " "))
    .filter((sentence) => !BARE_FORMULA.test(sentence))
    .map((sentence) => sentence.toLowerCase());
}

async function sentencesFrom(server: Server, containers: readonly string[]): Promise<string[]> {
  const client = await server.connect();
  const replyTexts = async (...request: string[]): Promise<string[]> => {
    const { value } = await client.reply(...request);
    expect(value.kind, request.join(" ")).toBe("array");
    return textsOf(plain(value));
  };
  const texts = [...(await replyTexts("COMMAND", "DOCS")), ...(await replyTexts("COMMAND"))];
  for (const container of containers) {
    if (!texts.includes(container)) continue; // the peer lacks this command
    // The indented lines describe the syntax line above them, and a sentence may span several lines.
    const lines = await replyTexts(container, "HELP");
    const descriptions = lines.map((line) => (line.startsWith(" ") ? line : "\n"));
    texts.push(...descriptions.join("").split("\n"));
  }
  // A command's full name or a tip can be long, but is not a sentence.
  return texts.filter((text) => text.includes(" ")).flatMap(sentencesOf);
}

async function sentencesOfAll(server: Server, sentinel: Server): Promise<Set<string>> {
  const sentences = await Promise.all([
    sentencesFrom(server, [...CONTAINERS, "debug"]),
    sentencesFrom(sentinel, ["sentinel"]),
  ]);
  return new Set(sentences.flat());
}

let ours: ReadonlySet<string>;

beforeAll(async () => {
  ours = await sentencesOfAll(await startSlotmesh(scope, FLAGS), await startSentinel(scope, "slotmesh", []));
});

async function expectNoSharedSentence(server: Server, program: string): Promise<void> {
  const command = [redisSentinel(scope, program)];
  const sentinel = await start(scope, "sentinel", command, { bind: "127.0.0.1" }, { config: [] });
  const theirs = await sentencesOfAll(server, sentinel);
  expect(Math.min(ours.size, theirs.size)).toBeGreaterThan(300);
  expect([...ours].filter((sentence) => theirs.has(sentence))).toEqual([]);
}

for (const peer of PEERS) {
  test.skipIf(!hasPeer(peer))(`no long sentence equals one of the current ${peer}-server`, async () => {
    await expectNoSharedSentence(await startPeer(scope, peer, FLAGS), peerProgram(peer, "server"));
  });
}
