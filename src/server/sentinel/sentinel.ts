// Runs the Sentinel state machine on sockets, a timer, the configuration file and the operator's scripts. The
// node serves the sentinel's clients.
import type { Users } from "../../acl/users.ts";
import { bytesOf, toUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import {
  throwConfigError,
  FatalConfigError,
  type Line,
  type ConfigErrorHandler,
} from "../../config/lines.ts";
import { nearest } from "../../config/nearest.ts";
import { rewriteConfiguration } from "../../config/rewrite.ts";
import { startScript, type Script } from "../../io/children.ts";
import { every, steadyMs, type Timer } from "../../io/clock.ts";
import { absolute, checkDirectoryAccess, DiskError, isExecutable, readBeforeRewrite } from "../../io/disk.ts";
import { resolveHost } from "../../io/dns.ts";
import { contained } from "../../io/fault-domain.ts";
import { rewriteFile } from "../../io/files/rewrite-file.ts";
import { changeAt } from "../../io/files/tracked-file.ts";
import { randomFraction, randomHex } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";
import type { SentinelApi } from "../../sentinel/commands/handlers.ts";
import { lineNames, readingOrder, readLine, savedId, writeLines } from "../../sentinel/configuration.ts";
import type { SentinelEffect, SentinelEvent } from "../../sentinel/events.ts";
import { SentinelMachine } from "../../sentinel/machine.ts";
import { ScriptQueue } from "../../sentinel/scripts.ts";
import { passwordWarnings } from "../../sentinel/signing-password.ts";
import { SignedHellos } from "../../sentinel/signed-hellos.ts";
import { SentinelState } from "../../sentinel/state.ts";
import type { StepContext } from "../../sentinel/step-context.ts";
import type { NodeTls } from "../connections/tls.ts";
import type { NodePubSub } from "../pubsub/pubsub.ts";
import { Channels } from "./channels.ts";
import { helloSigner } from "./signer.ts";

/** Limits the concurrent DNS lookups. The state machine requests a skipped lookup again. */
const MAX_LOOKUPS = 1024;

const TICK_MS = 50;

export interface SentinelParts {
  readonly config: Config;
  readonly tls: NodeTls;
  readonly log: Log;
  readonly users: Users;
  readonly pubsub: NodePubSub;
  /** False if the configuration file need not survive a crash. */
  readonly isDurable: boolean;
  readonly status: { simulateCrash(): void };
}

export class Sentinel implements SentinelApi {
  readonly state: SentinelState;
  readonly #machine: SentinelMachine;
  readonly #channels: Channels;
  readonly #scripts = new Map<number, Script>();
  /** The hostnames that are being resolved. */
  readonly #lookups = new Set<string>();
  readonly #file: string;
  #timer: Timer | undefined;

  /** Throws StartError and FatalConfigError. */
  constructor(private readonly parts: SentinelParts) {
    const { config } = parts;
    if (config.file === undefined)
      throw new StartError(
        "Sentinel needs config file on disk to save state: run 'slotmesh sentinel <file>'",
      );
    this.#file = config.file;
    this.#channels = new Channels(parts.tls, (event) => this.#feed(event));
    this.state = readState(config);
    this.#machine = new SentinelMachine(this.state, randomFraction, steadyMs());
  }

  get nowMs(): number {
    return steadyMs();
  }

  /** Starts monitoring. Throws StartError if the configuration file cannot be written. */
  start(): void {
    const error = this.#save();
    if (error !== undefined)
      throw new StartError(`Sentinel config file ${this.#file} is not writable: ${error}`);
    this.parts.log.write("warning", `Sentinel ID is ${this.state.id}`);
    this.#logPasswordRisks();
    this.#execute(this.#machine.start(steadyMs()));
    this.#feed({ type: "tick" });
    this.#timer = every(TICK_MS, () => this.#feed({ type: "tick" }));
  }

  /** Only a missing file counts, because an operator may edit the file for the next start. */
  findChange(): string | undefined {
    return changeAt(this.#file);
  }

  restore(): void {
    const reason = this.#save();
    if (reason !== undefined) throw new DiskError(this.#file, reason);
  }

  #logPasswordRisks(): void {
    const { log } = this.parts;
    for (const text of passwordWarnings(this.state)) log.warn(text);
    for (const { name, settings } of this.state.masters.values())
      if (settings.password !== "" && !settings.verifiesReplicas)
        log.notice(
          `With 'verify-replicas no', any client that may replicate ${toUnicode(name)} can obtain auth-pass: allow PSYNC and SYNC only to trusted users.`,
        );
  }

  stop(): void {
    this.#timer?.stop();
    this.#channels.closeAll();
    this.#scripts.clear(); // the scripts keep running: an interrupted one could leave an address half moved
  }

  runRequest<Answer>(decide: (step: StepContext) => Answer): Answer {
    const { answer, effects } = this.#machine.runRequest(decide, steadyMs());
    this.#execute(effects);
    return answer;
  }

  endTilt(): void {
    this.#machine.endTilt(steadyMs());
  }

  #feed(event: SentinelEvent): void {
    this.#execute(this.#machine.step(event, steadyMs()));
  }

  #execute(effects: readonly SentinelEffect[]): void {
    let after: SentinelEvent | undefined;
    for (const effect of effects) {
      if (effect.type !== "persist") this.#perform(effect);
      else {
        const reason = this.#save();
        after = reason === undefined ? { type: "saved" } : { type: "saveFailed", reason };
      }
    }
    if (after !== undefined) this.#feed(after);
  }

  #perform(effect: Exclude<SentinelEffect, { readonly type: "persist" }>): void {
    const { log, pubsub } = this.parts;
    switch (effect.type) {
      case "connect":
        return this.#channels.open(effect.channel, effect.ip, effect.port);
      case "disconnect":
        return this.#channels.close(effect.channel);
      case "send":
        return this.#channels.send(effect.channel, effect.request);
      case "resolve":
        return this.#resolve(effect.host);
      case "event":
        log.write(effect.level, `${effect.name} ${toUnicode(effect.text)}`);
        if (effect.level !== "debug") pubsub.publish("channel", bytesOf(effect.name), bytesOf(effect.text));
        return;
      case "log":
        return log.write(effect.level, toUnicode(effect.text));
      case "runScript":
        return this.#run(effect.job, effect.command);
      case "killScript":
        return this.#scripts.get(effect.job)?.kill();
      case "crash":
        log.write("warning", "Crashing on purpose, as SENTINEL SIMULATE-FAILURE requested");
        return this.parts.status.simulateCrash();
      default:
        effect satisfies never;
    }
  }

  #resolve(host: string): void {
    if (this.#lookups.has(host) || this.#lookups.size >= MAX_LOOKUPS) return;
    this.#lookups.add(host);
    const found = contained((ip: string | undefined) => {
      this.#lookups.delete(host);
      if (ip !== undefined && this.state.ipOf({ host, port: 0 }) !== ip)
        this.#feed({ type: "resolved", host, ip });
    });
    void resolveHost(toUnicode(host)).then(found);
  }

  #run(job: number, [path = "", ...args]: readonly string[]): void {
    const ended = contained((ending: { readonly code: number; readonly signal: number }) => {
      if (this.#scripts.delete(job)) this.#feed({ type: "scriptEnded", job, ending });
    });
    const { config } = this.parts;
    // A script with an absolute path must still run if `dir` has been removed.
    const directory =
      checkDirectoryAccess(config.path("dir"), false) === undefined ? config.path("dir") : undefined;
    const script = startScript([scriptPath(config, path), ...args.map(toUnicode)], ended, directory);
    this.#scripts.set(job, script);
    this.#feed({ type: "scriptStarted", job, pid: script.pid });
  }

  /** Rewrites the configuration file. Returns the reason if that fails. */
  #save(): string | undefined {
    const { config, isDurable, users } = this.parts;
    try {
      const old = readEditedFile(this.#file, readBeforeRewrite);
      const text = rewriteConfiguration(old, config, { sentinelLines: writeLines(this.state), users });
      rewriteFile(this.#file, bytesOf(text), isDurable);
      return undefined;
    } catch (error) {
      if (error instanceof DiskError) return error.reason;
      throw error;
    }
  }
}

/** Resolves a script's path against `dir`. As in Redis, PATH is not searched. */
const scriptPath = (config: Config, path: string): string => absolute(toUnicode(path), config.path("dir"));

/**
 * Ignores included files once the sentinel has saved its ID, because the saved state contains their settings.
 */
function currentLines(lines: readonly Line[]): readonly Line[] {
  const own = lines.filter(({ isIncluded }) => isIncluded !== true);
  return savedId(own.map(({ words }) => words.slice(1))) === undefined ? lines : own;
}

/** Builds the state from the `sentinel` lines of the configuration. */
export function readState(config: Config, refuse: ConfigErrorHandler = throwConfigError): SentinelState {
  const lines = currentLines(config.sentinelLines ?? []);
  const words = lines.map((line) => line.words.slice(1));
  const environment = {
    get port() {
      return config.replicationPort;
    },
    get password() {
      return config.text("requirepass");
    },
    isExecutable: (path: string) => path !== "" && isExecutable(scriptPath(config, path)),
  };
  const signedHellos = new SignedHellos(helloSigner, config.flag("sentinel-signed-hellos"));
  const state = new SentinelState(
    savedId(words) ?? randomHex(20),
    environment,
    new ScriptQueue(),
    signedHellos,
  );
  const inOrder = lines.toSorted((a, b) => readingOrder(a.words.slice(1)) - readingOrder(b.words.slice(1)));
  for (const line of inOrder) {
    const reason = readLine(state, line.words.slice(1), steadyMs());
    if (reason === undefined) continue;
    const [, name = ""] = line.words;
    const suggested = lineNames().includes(name.toLowerCase()) ? undefined : nearest(name, lineNames());
    refuse(
      FatalConfigError.at(
        line,
        suggested === undefined ? reason : `${reason} Did you mean 'sentinel ${suggested}'?`,
      ),
    );
  }
  return state;
}
