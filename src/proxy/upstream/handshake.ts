// Prepares a new connection to a shard in two pipelined rounds: login and identity, then the profile's state.
// Client requests wait for the whole handshake: after a failed SELECT, writes would go to database 0.
import { READ_ONLY_CLIENT_NAME } from "../../acl/read-only-client.ts";
import { isConfined, SCRIPT_USER_ATTRIBUTE } from "../../acl/script-user.ts";
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { isConnectionRefusal, isNoPasswordError, toolNameRequest } from "../../client/resp-client.ts";
import { after } from "../../io/clock.ts";
import type { Connection } from "../../io/sockets.ts";
import { BIND_ATTRIBUTE, LINK_ATTRIBUTE, OWNER_TOO_OLD } from "../../resp/bound-connection.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError, withoutArguments } from "../../resp/errors.ts";
import { SHARDING_FIELD, shardingName } from "../../resp/sharded-connection.ts";
import { NOT_A_MEMBER } from "./cluster-identity.ts";
import { type Destination, shardError, UnreachableError } from "./destination.ts";
import type { ConnectionProfile } from "./profile.ts";
import { errorText, ignoreReply, isError, ReplyCollector, type ReplyReceiver } from "./reply-collector.ts";

const RETRY_MS = 100;
const PROBE_INTERVAL_MS = 2000;
const UNSUPPORTED = /^(ERR|NOPERM|NOAUTH) /;
/** An owner of protocol level 1 binds a connection only for a user with that permission. */
const CANNOT_BIND = new ReplyError(
  "NOPERM the owner of the pinned database runs the previous release: upgrade it, or add +client|setinfo to the user that logs in to the nodes",
);

interface Step {
  readonly request: readonly Part[];
  /** Default: any error fails the handshake. `error` is empty after a success. */
  onReply?(error: string, reply: Uint8Array): void;
}

interface HandshakeLink {
  readonly connection: Connection;
  /** Returns false once the link has dropped the connection. */
  isCurrent(): boolean;
  send(receiver: ReplyReceiver, request: Uint8Array): void;
  succeed(): void;
  fail(error: ReplyError): void;
}

export class Handshake {
  /** True if the profile has a script user, and the shard is not known to apply it. */
  deniesScripts = false;
  /** True if the node refuses the calls of a script that would see only this shard. */
  checksScripts = false;
  /** The steps whose replies still count. */
  #round: readonly Step[] | undefined;

  constructor(
    private readonly destination: Destination,
    private readonly profile: ConnectionProfile,
    private readonly link: HandshakeLink,
  ) {}

  start(): void {
    this.#run([...this.#loginSteps()], () => {
      // Another login than the pool's may lack the permission for CLUSTER SLOTS.
      if (this.profile.login !== undefined)
        return this.destination.identify(() => void (this.link.isCurrent() && this.#applyProfile()));
      this.destination.onLogin();
      this.#applyProfile();
    });
  }

  #retry(): void {
    this.#round = undefined;
    after(RETRY_MS, () => this.start());
  }

  #applyProfile(): void {
    const { destination } = this;
    if (destination.identity?.isUndecided(destination) === true) return this.#retry();
    if (destination.identity?.isForeign(destination) === true) {
      destination.logHandshakeFailure(NOT_A_MEMBER);
      return this.link.fail(new UnreachableError(shardError(destination, NOT_A_MEMBER).message));
    }
    this.#run([...this.#profileSteps()], () => this.link.succeed());
  }

  #run(steps: readonly Step[], next: () => void): void {
    if (!this.link.isCurrent()) return;
    if (steps.length === 0) return next();
    this.#round = steps;
    const isActive = (): boolean => this.#round === steps && this.link.isCurrent();
    let isAnswered = false;
    this.#probeWhile(() => isActive() && !isAnswered);
    for (const step of steps) {
      const receiver = new ReplyCollector((reply) => {
        isAnswered = step === steps.at(-1);
        if (!isActive()) return;
        const error = isError(reply) ? withoutArguments(errorText(reply)) : "";
        if (step.onReply === undefined || isConnectionRefusal(error)) this.#failOn(error);
        else step.onReply(error, reply);
        if (step === steps.at(-1) && isActive()) next();
      });
      if (isActive()) this.link.send(receiver, encodeRequest(step.request));
    }
  }

  /** A machine that has rebooted with an unanswered request resets the connection only when more data arrives. */
  #probeWhile(isWaiting: () => boolean): void {
    const probe = (): void => {
      if (!isWaiting()) return;
      this.link.send(ignoreReply, encodeRequest(["PING"]));
      this.#probeWhile(isWaiting);
    };
    after(PROBE_INTERVAL_MS, probe, false);
  }

  #failOn(error: string, tolerated?: RegExp): void {
    if (error === "" || tolerated?.test(error) === true) return;
    const failure = shardError(this.destination, error);
    failure.shardReply = error;
    this.link.fail(failure);
  }

  *#loginSteps(): Generator<Step> {
    const { destination, profile } = this;
    const { username, password } = profile.login ?? destination.connectOptions;
    if (password !== undefined)
      yield {
        request: ["AUTH", ...(username === undefined ? [] : [username]), password],
        onReply: (error) => {
          if (error !== "" && !isNoPasswordError(error)) this.#onLoginRefused(error);
        },
      };
    // Later steps may replace the name. The mark stays. A script can also reach database 0 from a pinned database.
    yield {
      request: ["HELLO", 2, "SETNAME", shardingName(destination.sharding)],
      onReply: (_, reply) => void (this.checksScripts = byteText(reply).includes(SHARDING_FIELD)),
    };
    const { identity } = destination;
    if (identity === undefined && destination.connectOptions.wantsNodeAddresses !== true) return;
    yield {
      request: toolNameRequest(this.link.connection),
      onReply: (error) => {
        if (error.startsWith("NOAUTH ") && profile.login === undefined)
          this.#onLoginRefused("NOAUTH the node requires a password: set 'redis_auth'");
      },
    };
    if (identity?.isKnown === true && profile.login === undefined)
      yield {
        request: ["CLUSTER", "SLOTS"],
        onReply: (error, reply) => {
          if (error.startsWith("LOADING ")) this.link.fail(new ReplyError(error));
          else identity.observe(destination, reply);
        },
      };
  }

  #onLoginRefused(error: string): void {
    if (this.profile.login === undefined && this.destination.claimLoginRetry()) return this.#retry();
    this.destination.logHandshakeFailure(error);
    this.#failOn(error);
  }

  *#profileSteps(): Generator<Step> {
    const { protocol, database, readsReplicas, isReadOnly, scriptUser, isPinned, isNoTouch } = this.profile;
    if (protocol === 3) yield { request: ["HELLO", 3] };
    if (isReadOnly === true)
      yield {
        request: ["HELLO", protocol, "SETNAME", READ_ONLY_CLIENT_NAME],
        onReply: (error) => this.#failOn(error, /^ERR unknown command/),
      };
    if (database !== 0)
      yield {
        request: ["SELECT", database],
        onReply: (error) => void (error !== "" && this.link.fail(new ReplyError(error))),
      };
    if (scriptUser !== undefined) yield* this.#scriptUserSteps(scriptUser);
    if (isNoTouch === true) yield { request: ["CLIENT", "NO-TOUCH", "ON"] };
    if (readsReplicas === true) yield { request: ["READONLY"] };
    if (isPinned === true) yield* this.#bindingSteps();
  }

  *#bindingSteps(): Generator<Step> {
    const step = (attribute: string, value: string): Step => ({
      request: ["CLIENT", "SETINFO", attribute, value],
      onReply: (error) => {
        if (error.startsWith("NOPERM ")) this.link.fail(CANNOT_BIND);
        else if (error.startsWith("ERR Unrecognized option")) this.#refuseOwner();
        else this.#failOn(error);
      },
    });
    yield step(BIND_ATTRIBUTE, "yes");
    yield step(LINK_ATTRIBUTE, this.profile.isShared === true ? "shared" : "own");
  }

  /** Every node of protocol level 1 or later knows both attributes. */
  #refuseOwner(): void {
    this.destination.logHandshakeFailure(OWNER_TOO_OLD.message);
    this.link.fail(OWNER_TOO_OLD);
  }

  *#scriptUserSteps(scriptUser: string): Generator<Step> {
    const proof = (request: readonly Part[], expected: RegExp): Step => ({
      request,
      onReply: (error, reply) => {
        this.deniesScripts ||= !expected.test(byteText(reply));
        // An error such as BUSY passes, so the next connection asks again.
        if (error !== "" && !UNSUPPORTED.test(error)) this.link.fail(new ReplyError(error));
      },
    });
    yield proof(["CLIENT", "SETINFO", SCRIPT_USER_ATTRIBUTE, bytesOf(scriptUser)], /^\+OK/);
    // Some servers accept any attribute. Only slotmesh has pinned databases.
    if (this.profile.isPinned === true) return;
    // Only a node that checks scripts also applies rules for databases.
    if (isConfined(scriptUser)) this.deniesScripts = !this.checksScripts;
    else yield proof(["INFO", "server"], /^slotmesh_version:/m);
  }
}
