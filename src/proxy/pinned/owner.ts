// One client's connections to the owner of a pinned database. A client without state there shares a link with other
// clients, and follows the slot map. A client with state has its own link, and stays with that node until the node
// hands the state over or fails. docs/contributors/proxy.md describes the handover.
import { READ_ONLY_CLIENT_NAME } from "../../acl/read-only-client.ts";
import { formatScriptUser, SCRIPT_USER_ATTRIBUTE } from "../../acl/script-user.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { invariant } from "../../base/invariant.ts";
import { reasonOf } from "../../io/reason.ts";
import { openSockets } from "../../io/sockets.ts";
import { MOVED_PUSH, RESUME_ATTRIBUTE } from "../../resp/bound-connection.ts";
import { ReplyError, ROLE_CHANGED, TOO_MANY_CLIENTS } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { PushListener, ShardLink } from "../upstream/link.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import { bulksOf } from "../upstream/reply-collector.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import type { PinnedDatabase } from "./database.ts";
import { OWNER_PROBE, ping, runOn } from "./own-requests.ts";
import { SlowScripts } from "./slow-scripts.ts";

const PUSH = ">".charCodeAt(0);
const ARRAY = "*".charCodeAt(0);
const TRACKING_PUSHES = new Set(["invalidate", "tracking-redir-broken"]);
const MAX_QUIET_MS = 1000;
const LINK_LOST = new ReplyError("ERR the connection to the owner was lost");

/** A watch, subscriptions or tracking. */
export interface LinkState {
  /** True while the owner has this state, or must get it. */
  readonly isActive: boolean;
  /** Called when the own link closes, unless the state is handed over. */
  onLost(reason: string): void;
}

interface PushedState extends LinkState {
  /** Like `PushListener.takePush`. */
  takePush(word: string, frame: Uint8Array): boolean;
}

export interface LinkStates {
  readonly watch: LinkState;
  readonly subscriptions: PushedState & { readonly expectsPushes: boolean };
  /** Tracking is not handed over, but enabled again. */
  readonly tracking: PushedState & {
    readonly needsSetup: boolean;
    setUp(node: ProxyShard, link: ShardLink, protocol: 2 | 3): Promise<void>;
  };
  /** Called when the node has handed over the state. */
  restoreState(): void;
}

type OwnLink =
  | { readonly kind: "none" }
  /** The link is being prepared, and carries no request of the client. */
  | { readonly kind: "opening"; readonly link: ShardLink; readonly profile: ConnectionProfile }
  | { readonly kind: "open"; readonly link: ShardLink; profile: ConnectionProfile }
  /** The node has issued a ticket for the state, and rejects all further requests on the link. */
  | {
      readonly kind: "moved";
      readonly link: ShardLink;
      readonly redirect: string;
      readonly ticket: string;
    };

const NONE: OwnLink = { kind: "none" };

export class Owner implements PushListener {
  node!: ProxyShard;
  sharedLink!: ShardLink;
  #slowScripts: SlowScripts | undefined;
  /** The time of the database's latest move when `node` was chosen. */
  #movedAtMs = NaN;
  #own = NONE;
  #profile!: ConnectionProfile;
  /** The client's profile that `#profile` derives from. */
  #clientProfile: ConnectionProfile | undefined;

  constructor(
    private readonly client: ProxyClient,
    readonly database: PinnedDatabase,
    private readonly states: LinkStates,
  ) {}

  get hasState(): boolean {
    const { subscriptions, tracking, watch } = this.states;
    return watch.isActive || subscriptions.isActive || tracking.isActive;
  }

  get ownLink(): ShardLink | undefined {
    return this.#own.kind === "open" ? this.#own.link : undefined;
  }

  /** The own link, also during a handover. */
  get linkInAnyPhase(): ShardLink | undefined {
    return this.#own.kind === "none" ? undefined : this.#own.link;
  }

  get hasOwnLink(): boolean {
    return this.#own !== NONE;
  }

  get hasMoved(): boolean {
    return this.#own.kind === "moved";
  }

  /** Throws a ReplyError if an own link would exceed the socket limit. */
  checkSocketLimit(): void {
    if (this.#own === NONE && openSockets.isAtLimit) throw TOO_MANY_CLIENTS;
  }

  get #hasCurrentProfile(): boolean {
    const { profile, user } = this.client;
    return profile === this.#clientProfile && formatScriptUser(user) === this.#profile.scriptUser;
  }

  /** Chooses the node and the profile. No request may be in flight. */
  locate(): void {
    const { client, database } = this;
    const isListed = this.node === database.listedOwner && this.#movedAtMs === database.movedAtMs;
    const hadProfile = this.#hasCurrentProfile;
    if (isListed && hadProfile) return;
    if (!hadProfile) {
      this.#clientProfile = client.profile;
      const scriptUser = formatScriptUser(client.user);
      this.#profile = { ...client.profile, database: database.index, isPinned: true, scriptUser };
    }
    if (!this.hasState) this.closeOwnLink("the owner has changed");
    if (this.#own === NONE && !isListed) this.#adopt(database.listedOwner);
    else if (!hadProfile) this.#chooseSharedLink();
    // The slot map has caught up with a handover.
    else if (this.node === database.listedOwner) this.#movedAtMs = database.movedAtMs;
  }

  #adopt(node: ProxyShard): void {
    invariant(this.#own === NONE, "the own link leads to the current node");
    this.node = node;
    this.#movedAtMs = this.database.movedAtMs;
    this.#chooseSharedLink();
  }

  #chooseSharedLink(): void {
    this.sharedLink = this.node.link({ ...this.#profile, isShared: true }, this.client.id);
    this.#slowScripts = SlowScripts.on(this.sharedLink);
  }

  /** The owner's BUSY error, while a slow script occupies the shared link. */
  get busy(): ReplyError | undefined {
    return this.#slowScripts?.busy;
  }

  /** Runs `run` as soon as no slow script occupies the shared link. */
  whenNotBusy(run: () => void): void {
    if (this.#slowScripts === undefined) run();
    else this.#slowScripts.whenIdle(run);
  }

  /** Returns an open link, or undefined if the request needs `prepare` first. */
  linkFor(needsOwnLink: boolean): ShardLink | undefined {
    const own = this.#own;
    if (own.kind === "moved" || !this.#hasCurrentProfile) return undefined;
    if (this.#doubtfulLink(needsOwnLink) !== undefined) return undefined;
    if (!needsOwnLink && !this.hasState)
      return this.sharedLink.isOpen && this.busy === undefined ? this.sharedLink : undefined;
    return own.kind === "open" && !this.#needsUpdate(own.profile) && !this.states.tracking.needsSetup
      ? own.link
      : undefined;
  }

  /**
   * Returns the request's link if it needs a PING first. A connection to a machine that has rebooted looks open until
   * its next use, and the outcome of that request would be unknown. Another login may lack the permission for PING.
   */
  #doubtfulLink(needsOwnLink: boolean): ShardLink | undefined {
    const link = needsOwnLink ? this.ownLink : this.sharedLink;
    const isQuiet = link?.isOpen === true && link.quietMs > MAX_QUIET_MS;
    return isQuiet && !this.hasState && this.#profile.login === undefined ? link : undefined;
  }

  /** A RESP2 subscriber can neither change its connection nor run a script. */
  #needsUpdate(profile: ConnectionProfile): boolean {
    return profile !== this.#profile && !(profile.protocol === 2 && this.states.subscriptions.isActive);
  }

  /** Does what `linkFor` needs. No request may be in flight. Rejects with a ReplyError. */
  async prepare(needsOwnLink: boolean): Promise<void> {
    const own = this.#own;
    const doubtful = this.#doubtfulLink(needsOwnLink);
    if (this.busy !== undefined && !this.hasState) throw this.busy;
    if (own.kind === "moved") await this.#resume(own);
    else if (doubtful !== undefined) await ping(doubtful);
    else if (!needsOwnLink && !this.hasState) await this.sharedLink.untilOpen();
    else if (own.kind === "open") await this.#update(own);
    else await this.#open();
  }

  /** @param ticket the state to restore */
  async #open(ticket?: string): Promise<void> {
    const { tracking } = this.states;
    const profile = this.#profile;
    const link = this.node.openDedicatedLink(profile);
    const opening: OwnLink = (this.#own = { kind: "opening", link, profile });
    // A ticket can directly follow the last reply, so this must not wait for a promise.
    const onOpen = (): void => {
      if (this.#own === opening) this.#own = { kind: "open", link, profile };
    };
    link.pushes = this;
    try {
      await link.untilOpen();
      if (!link.isOpen) throw LINK_LOST;
      link.onDisconnected = () => this.#onDisconnected(link);
      if (tracking.needsSetup) await tracking.setUp(this.node, link, profile.protocol);
      if (ticket !== undefined)
        await runOn(link, ["CLIENT", "SETINFO", RESUME_ATTRIBUTE, bytesOf(ticket)], onOpen);
      else if (tracking.isActive) await runOn(link, OWNER_PROBE, onOpen);
      else onOpen();
    } catch (error) {
      this.closeOwnLink(reasonOf(error));
      throw error;
    }
  }

  async #resume({ link, redirect, ticket }: OwnLink & { kind: "moved" }): Promise<void> {
    const target = this.database.cluster.followRedirect(redirect)?.shard;
    if (target === undefined || !this.hasState) return this.closeOwnLink("the new owner is unknown");
    this.#own = NONE;
    this.node.closeDedicatedLink(link);
    this.#adopt(target);
    await this.#open(ticket);
  }

  /** Applies AUTH, HELLO and the like to the own link, which keeps its state. */
  async #update(own: OwnLink & { kind: "open" }): Promise<void> {
    const { tracking } = this.states;
    const { link, profile: before } = own;
    const profile = this.#profile;
    if (this.#needsUpdate(before)) {
      const { isNoTouch, isReadOnly, protocol, scriptUser } = profile;
      if (scriptUser !== before.scriptUser)
        await runOn(link, ["CLIENT", "SETINFO", SCRIPT_USER_ATTRIBUTE, bytesOf(scriptUser ?? "")]);
      if (isNoTouch !== before.isNoTouch)
        await runOn(link, ["CLIENT", "NO-TOUCH", isNoTouch === true ? "ON" : "OFF"]);
      const name = isReadOnly === true ? ["SETNAME", READ_ONLY_CLIENT_NAME] : [];
      await runOn(link, ["HELLO", protocol, ...name], () => (own.profile = profile));
      if (protocol !== before.protocol) tracking.onLost("the protocol has changed");
    }
    if (!tracking.needsSetup) return;
    await tracking.setUp(this.node, link, own.profile.protocol);
    await runOn(link, OWNER_PROBE);
  }

  mayBePush(type: number): boolean {
    if (type !== ARRAY) return type === PUSH;
    const own = this.#own;
    return "profile" in own && own.profile.protocol === 2 && this.states.subscriptions.expectsPushes;
  }

  takePush(frame: Uint8Array): boolean {
    const { subscriptions, tracking } = this.states;
    const [word = ""] = bulksOf(frame, 1);
    if (word !== MOVED_PUSH)
      return (TRACKING_PUSHES.has(word) ? tracking : subscriptions).takePush(word, frame);
    const own = this.#own;
    // While the link is opening, the next reply is an error, which ends the attempt.
    if (own.kind !== "open") return true;
    const [, redirect = "", ticket = ""] = bulksOf(frame);
    this.#own = { kind: "moved", link: own.link, redirect, ticket };
    this.database.beginHandover();
    this.database.cluster.refreshTopology(this.node);
    tracking.onLost("the database has moved");
    this.states.restoreState();
    return true;
  }

  /** Called once no request is in flight after a rejection. */
  onRejected(cause: string): void {
    const isRedirect = cause.startsWith("MOVED ") || cause === ROLE_CHANGED.message;
    if (isRedirect && !this.hasMoved) this.closeOwnLink(cause);
    this.database.cluster.refreshTopology(isRedirect ? this.node : undefined);
  }

  #onDisconnected(link: ShardLink): void {
    const own = this.#own;
    if ("profile" in own && own.link === link)
      this.closeOwnLink(`the connection to ${this.node.name} was lost`);
  }

  /** Ends the state on the owner. A request that is in flight on the link fails. */
  closeOwnLink(reason: string): void {
    const own = this.#own;
    if (own.kind === "none") return;
    this.#own = NONE;
    const { subscriptions, tracking, watch } = this.states;
    for (const state of [subscriptions, tracking, watch]) state.onLost(reason);
    this.node.closeDedicatedLink(own.link);
  }
}
