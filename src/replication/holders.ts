// cluster-write-acks: which writes may be acknowledged, and which replica may take its master's place so that none of them
// is lost. A write is held when `copies` of the *holders* have it: replicas that can be asked once their master is gone.
//
// 1. Of R holders any R - copies + 1 include one that has a given held write, so a replica that has as much of the stream as
//    each of so many, itself included, has them all (cluster/failover/heirs/standing.ts).
// 2. For that all must mean the same holders. They stand in the stream itself, as a remark that means nothing to redis-server:
//
//      ECHO slotmesh:holders copies epoch id/session id/session …
//
//    Whoever lacks the remark goes by the one before it. So what follows it counts as held only once `copies` of the
//    former holders have the remark too: then nobody who lacks it can have as much as R - copies + 1 of these.
// 3. A process that was started anew has lost what it had in memory. Each has a session, drawn at its start: a replica is a
//    holder once the stream names its own, since it has then all that its master had when it came.
// 4. A full copy carries the last remark before its cut. So a holder that needs one stays a holder, also if its master dies meanwhile.
import { REMARK } from "../log/record-stream.ts";

export interface Holders {
  /** How many of them must have a write. */
  readonly copies: number;
  /** The master's configEpoch: a later master's stream has what those before it acknowledged. */
  readonly epoch: number;
  /** By node id. */
  readonly sessions: ReadonlyMap<string, string>;
}

/** One process of a replica. */
export interface Member {
  readonly id: string;
  readonly session: string;
}

export const isAmong = (holders: Holders | undefined, member: Member | undefined): boolean =>
  member !== undefined && holders?.sessions.get(member.id) === member.session;

const NAME = `${REMARK}holders `;
const MEMBER = /^([0-9a-f]{40})\/([0-9a-f]{8})$/;

/** Before the capabilities by which a replica of ours says who it is, and whose replica. */
export const MEMBER_CAPABILITY = "slotmesh:";
export const MASTER_CAPABILITY = "slotmesh-master:";

/** What a replica says of itself when it introduces itself to its master. */
export const memberName = (id: string, session: string): string => `${id}/${session}`;

/** @returns undefined when it is none */
export function parseMember(text: string): Member | undefined {
  const [, id, session] = MEMBER.exec(text) ?? [];
  return id === undefined || session === undefined ? undefined : { id, session };
}

export function formatHolders({ copies, epoch, sessions }: Holders): string {
  return (
    NAME + [copies, epoch, ...Array.from(sessions, ([id, session]) => memberName(id, session))].join(" ")
  );
}

/** @returns undefined when the text is no such remark */
export function parseHolders(text: string): Holders | undefined {
  if (!text.startsWith(NAME)) return undefined;
  const [copies = "", epoch = "", ...names] = text.slice(NAME.length).split(" ");
  const members = names.map(parseMember);
  if (!/^\d{1,9} \d{1,16}$/.test(`${copies} ${epoch}`)) return undefined;
  const sessions = new Map<string, string>();
  for (const member of members) {
    if (member === undefined) return undefined;
    sessions.set(member.id, member.session);
  }
  return { copies: Number(copies), epoch: Number(epoch), sessions };
}

/** A replica that follows the stream; the same object for as long as its connection lasts. */
export interface Follower {
  readonly member: Member | undefined;
  /** How much of the stream it has acknowledged. */
  readonly ackOffset: number;
}

/** Holders that the stream named before the present ones. */
interface Former {
  readonly holders: Holders;
  /** Where the remark ends that named others. */
  readonly until: number;
}

const NOBODY: Holders = { copies: 0, epoch: 0, sessions: new Map() };

/** The master's side: who the holders are, and what they hold. */
export class HeldWrites {
  /** The stream is held up to here. */
  heldTo = 0;
  /** The last stretch of the stream that holds no write. */
  #idle = { from: 0, to: 0 };
  #holders = NOBODY;
  #former: Former[] = [];
  /** Followers that the stream has named since they came. */
  readonly #named = new WeakSet<Follower>();

  /**
   * @param ownId a master that was a replica is one of the holders it learned of from its own master
   * @param mayInherit whether a node may still take the place of this master, or of the one before it
   */
  constructor(
    private readonly ownId: () => string | undefined,
    private readonly mayInherit: (id: string) => boolean,
    private readonly epoch: () => number,
  ) {}

  /** This node takes its master's place. @param holders as the stream named them last */
  inherit(holders: Holders | undefined, offset: number): void {
    this.#holders = holders ?? NOBODY;
    this.#former = [];
    // All of it was at the old master and is here, as with one copy each acknowledged write was.
    this.heldTo = this.#holders.copies > 1 ? 0 : offset;
  }

  /** As the stream named them last; undefined = there are none. */
  get holders(): Holders | undefined {
    return this.#holders.copies > 0 ? this.#holders : undefined;
  }

  isNamed(follower: Follower): boolean {
    return this.#named.has(follower);
  }

  /**
   * To be called when a replica has come or gone, or `copies` has changed.
   * @returns who the holders are from now on: to be told in the stream, and then to `named`. undefined = as before
   */
  choose(copies: number, followers: readonly Follower[]): Holders | undefined {
    const present = followers.filter(({ member }) => member !== undefined);
    const sessions = new Map(present.map(({ member }) => [member!.id, member!.session]));
    const old = this.#holders;
    if (sessions.size < copies)
      for (const [id, session] of old.sessions) if (!sessions.has(id)) sessions.set(id, session);
    const isSame =
      copies === old.copies &&
      sessions.size === old.sessions.size &&
      present.every((follower) => this.#named.has(follower));
    if (isSame || (copies === 0 && old.copies === 0)) return undefined;
    return { copies, epoch: this.epoch(), sessions };
  }

  /** @param end where the remark ends */
  named(holders: Holders, followers: readonly Follower[], end: number): void {
    if (this.#holders.copies > 0) this.#former.push({ holders: this.#holders, until: end });
    this.#holders = holders;
    for (const follower of followers) this.#named.add(follower);
  }

  /** What the stream has from here to there is no write: PINGs and the like need not be held. */
  pass(from: number, to: number): void {
    if (from >= this.#idle.from && from <= this.#idle.to) this.#idle.to = Math.max(this.#idle.to, to);
    else this.#idle = { from, to };
    this.#passIdle();
  }

  #passIdle(): void {
    if (this.heldTo >= this.#idle.from) this.heldTo = Math.max(this.heldTo, this.#idle.to);
  }

  /** Works out anew how much is held. @returns whether that is more than before */
  count(followers: readonly Follower[]): boolean {
    this.#former = this.#former.filter((former) => !this.#isOver(former, followers));
    if (this.#former.length > 0) return false;
    const { copies } = this.#holders;
    const offsets = followers
      .filter(({ member }) => isAmong(this.#holders, member))
      .map(({ ackOffset }) => ackOffset)
      .toSorted((a, b) => b - a);
    const held = copies === 0 ? 0 : (offsets[copies - 1] ?? 0);
    if (held <= this.heldTo) return false;
    this.heldTo = held;
    this.#passIdle();
    return true;
  }

  /** Whether these are enough for more to be held, as soon as those of them know who the holders are who must. */
  suffice(copies: number, followers: readonly Follower[]): boolean {
    const named = followers.filter((follower) => this.#named.has(follower));
    return (
      named.length >= copies &&
      this.#former.every(({ holders }) => this.#isOver({ holders, until: 0 }, named))
    );
  }

  /** Whether nobody can win an election by the former holders who lacks the remark that named others. */
  #isOver({ holders, until }: Former, followers: readonly Follower[]): boolean {
    const own = this.ownId();
    const ids = [...holders.sessions.keys()].filter((id) => id === own || this.mayInherit(id));
    const having = ids.filter(
      (id) =>
        id === own || followers.some(({ member, ackOffset }) => member?.id === id && ackOffset >= until),
    );
    return having.length >= Math.min(holders.copies, ids.length);
  }
}
