// What nodes of ours say to each other about acknowledged writes, and about epochs for slots that move whole. It travels as messages
// of a module, which redis-server counts and passes over.
import { byteText, bytesOf } from "../../../resp/byte-text.ts";
import type { Body } from "../../bus/message.ts";
import type { ClusterNode } from "../../node.ts";
import type { AckedWrites } from "../../state.ts";
import type { Turn } from "../../turn.ts";

export type ModuleMessage = Extract<Body, { type: "module" }>;

const MODULE_ID = bytesOf("slotmesh");

/** Questions to siblings, and requests for votes, are repeated so often: a link may have been down, at either end. */
export const ASK_EVERY_MS = 500;

export const KINDS = {
  /** `askedAtMs`: what do you have of our master's stream? */
  ask: 1,
  /** `askedAtMs replId epoch offset isHolder` */
  tell: 2,
  /** I do not stand any more. */
  withdraw: 3,
  /** To a voter, before the vote is asked for: I have every acknowledged write. */
  vouch: 4,
  /** `id …`: a master that came back without its memory: take my place. If all replicas have answered it, these are the holders left. */
  succeed: 5,
  /** `from slots`: a master asks for the sender's vote in its currentEpoch (see requests/reservations.ts). */
  reserve: 6,
  /** `epoch`: it has the vote. */
  grant: 7,
  /** `epoch`: it has gone to another, whoever asked for it, and as what. */
  deny: 8,
  /** `epoch`: the sender does not want it any more. */
  forgo: 9,
  /** `masterId`: you stood for this one's place; say `withdraw` if you did not take it. */
  inquire: 10,
} as const;

export function isOurs({ moduleId }: ModuleMessage): boolean {
  return byteText(moduleId) === byteText(MODULE_ID);
}

export const ask = (turn: Turn, node: ClusterNode): void => sendToPeer(turn, node, "ask", `${turn.nowMs}`);

export function sendToPeer(turn: Turn, node: ClusterNode, kind: keyof typeof KINDS, text = ""): void {
  if (node.link === undefined || !node.linkUp) return;
  const body = { type: "module", moduleId: MODULE_ID, kind: KINDS[kind], payload: bytesOf(text) } as const;
  turn.send(node.link, body);
}

/** What a replica said it has of its master's stream. */
export interface Holding {
  readonly replId: string;
  /** The configEpoch of the master whose stream it is. */
  readonly epoch: number;
  readonly offset: number;
  /** Whether it has all its master may have counted it for. */
  readonly isHolder: boolean;
  /** When it was asked. */
  readonly askedAtMs: number;
}

/** Answers `ask`. @param acked what this replica has of the stream in question */
export function tell(turn: Turn, node: ClusterNode, question: string, acked: AckedWrites | undefined): void {
  const { offset } = turn.state.replication;
  const words = [question, acked?.replId ?? "-", acked?.epoch ?? 0, offset, acked?.isHolder === true ? 1 : 0];
  sendToPeer(turn, node, "tell", words.join(" "));
}

export function parseHolding(text: string): Holding {
  const [askedAtMs, replId = "", epoch, offset, isHolder] = text.split(" ");
  return {
    askedAtMs: Number(askedAtMs),
    replId,
    epoch: Number(epoch),
    offset: Number(offset),
    isHolder: isHolder === "1",
  };
}
