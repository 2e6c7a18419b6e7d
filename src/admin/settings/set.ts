// Implements `slotmesh config set`: changes one setting on every node of a cluster, and saves it. Every node
// validates the value before any node applies it, and every node applies it before any node saves it.
import { DEFAULT_USER } from "../../acl/users.ts";
import { count, countOf } from "../../base/numbers.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { isShareable, passwordRuleOf, REQUIREPASS } from "../../config/shared/entries.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { indexedPinnedIn, PINNED_DIRECTIVE, pinnedKeysIn, readPinnedInfo } from "../pinned/databases.ts";
import { databaseText } from "../pinned/location.ts";
import {
  ADMISSION_DIRECTIVE,
  credentialsFor,
  defaultPasswordsOf,
  LOGIN_DIRECTIVES,
  logsInAsDefault,
  peerLoginProblem,
  requireAdmission,
  SHARED_CREDENTIALS,
} from "./credentials.ts";
import { displayedValue, normalizedValue, sharedDirective } from "./directive.ts";
import { evictionWarnings } from "./eviction-warning.ts";
import {
  readSettings,
  rewriteConfiguration,
  type Server,
  type Settings,
  validateSettings,
  writeSettings,
} from "./node-settings.ts";
import { describeChanges, type IfUnchanged, Rollout } from "./rollout.ts";
import { openServers, type Servers } from "./servers.ts";
import type { SharedChange } from "./shared.ts";

export interface SettingRequest {
  /** A byte string, like `value`. */
  readonly name: string;
  readonly value: string;
  readonly ifUnchanged: IfUnchanged;
}

interface NodeChange {
  readonly server: Server;
  readonly current: Settings;
  readonly wanted: Settings;
  /** The default user's password hashes, which a change of `requirepass` replaces. */
  readonly passwords: readonly string[];
}

/** Distinguishes an invalid name or value from a node that is busy or denies CONFIG. */
const isRejection = (error: unknown): error is NodeReplyError =>
  error instanceof NodeReplyError && /^ERR (CONFIG SET failed|Unknown option)/.test(error.reply);

/** Continues with the other nodes if a node is unreachable, and then rejects with an OperatorError that names it. */
export async function setEverywhere(entry: Target, request: SettingRequest, ui: OperatorUi): Promise<void> {
  const name = sharedDirective(request.name);
  // After an earlier run, nodes accept only the new password.
  const fallback = name === "requirepass" ? credentialsFor(request.value) : undefined;
  const servers = await openServers(entry, fallback);
  await new SettingChange(servers, { ...request, name }, ui).run().finally(servers.close);
}

class SettingChange {
  readonly #rollout: Rollout;
  /** True if the change must reach all nodes or none. */
  readonly #needsAllNodes: boolean;
  /** True if the change turns the pinned databases of a cluster off. */
  readonly #isUnpinning: boolean;

  constructor(
    private readonly servers: Servers,
    private readonly request: SettingRequest,
    private readonly ui: OperatorUi,
  ) {
    this.#rollout = servers.rollout;
    this.#isUnpinning =
      servers.rollout.nodeCount > 1 &&
      request.name === PINNED_DIRECTIVE &&
      request.value.toLowerCase() === "no";
    this.#needsAllNodes = this.#isUnpinning || (servers.isCluster && SHARED_CREDENTIALS.has(request.name));
  }

  async run(): Promise<void> {
    const { ui, request } = this;
    const { failures, nodeCount } = this.#rollout;
    const changes = await this.#plan();
    const lines = describeChanges(new Map(changes.map((each) => [each.server.address, describe(each)])));
    const servers = this.servers.isCluster ? changes.map(({ server }) => server) : [];
    const risks = await evictionWarnings(servers, request.name, request.value);
    if (lines.length > 0) {
      const warnings = await this.#checkPeerLogins(changes);
      const plan = [...lines, ...failures, ...this.#notes(changes), ...warnings, ...risks].join("\n");
      if (await ui.confirm(plan, `Change ${count(changes.length, "node")}?`)) await this.#execute(changes);
    } else if (changes.length > 0) {
      ui.printLine(
        `${request.name} already has this value on ${countOf(changes.length, nodeCount, "node")}.`,
      );
      for (const line of risks) ui.printLine(line);
      if (request.ifUnchanged === "save") await this.#execute(changes);
      if (request.ifUnchanged === "store") (await this.#store(changes))?.report(this.#rollout);
    }
    this.#rollout.finish();
  }

  /** Rejects with an OperatorError if a node rejects the value, or if the change would lock nodes out. */
  async #plan(): Promise<NodeChange[]> {
    const { name } = this.request;
    const { servers } = this.servers;
    const rejections: string[] = [];
    const changes = await this.#rollout.tryEach(servers, "skipped", async (server) => {
      const current = await readSettings(
        server,
        name,
        ...(SHARED_CREDENTIALS.has(name) ? LOGIN_DIRECTIVES : []),
      );
      if (this.#isUnpinning && !current.has(name)) return undefined; // Redis or Valkey
      const wanted = this.#wantedFor(current);
      await validateSettings(server, wanted).catch((error: unknown) => {
        if (!isRejection(error)) throw error;
        rejections.push(`  ${error.message}`);
      });
      const passwords = name === "requirepass" ? await defaultPasswordsOf(server) : [];
      return { server, current, wanted, passwords };
    });
    if (this.#isUnpinning) await this.#requireNoPinnedKeys(changes);
    if (rejections.length > 0)
      throw refusal(
        `rejected by ${countOf(rejections.length, this.#rollout.nodeCount, "node")}:`,
        rejections.toSorted(),
      );
    if (this.#needsAllNodes && this.#rollout.failures.length > 0)
      throw refusal(`a node that misses a change of ${name} would be locked out:`, this.#rollout.failures);
    const withAclFile = changes.find(({ current }) => current.get("aclfile"));
    if (name === "requirepass" && withAclFile !== undefined)
      throw refusal(
        `${withAclFile.server.address} loads its users from an aclfile at a restart: change the default user with slotmesh acl apply.`,
      );
    return changes;
  }

  /** A node with keys or search indexes in a pinned database could never adopt the cluster's value. */
  async #requireNoPinnedKeys(changes: readonly NodeChange[]): Promise<void> {
    const found = await this.#rollout.tryEach(changes, "skipped", async ({ server }) => {
      const info = await readPinnedInfo(server);
      const keys = pinnedKeysIn(info);
      const databases = [
        ...Array.from(keys, (each) => databaseText(...each)),
        ...indexedPinnedIn(info).flatMap((each) => (keys.has(each) ? [] : `${each} (search indexes)`)),
      ];
      return databases.length === 0 ? undefined : `  ${server.address}: ${databases.join(", ")}`;
    });
    if (found.length > 0)
      throw refusal("clients would lose access to these pinned databases:", [
        ...found,
        "Move their applications and keys to another server first. The databases must be empty.",
      ]);
    if (this.#rollout.failures.length > 0)
      throw refusal("a node that cannot be checked may have keys of a pinned database:", [
        ...this.#rollout.failures,
        "Start the node, or remove it with slotmesh drain.",
      ]);
  }

  /**
   * Rejects with an OperatorError if the change breaks the login of replicas. Returns a warning if that login
   * already fails, because a repair may need two changes.
   */
  async #checkPeerLogins(changes: readonly NodeChange[]): Promise<string[]> {
    const { servers } = this.servers;
    if (servers.length === 1 || !["masterauth", "masteruser"].includes(this.request.name)) return [];
    const before = changes.map(({ current }) => current);
    const after = changes.map(({ current, wanted }) => new Map([...current, ...wanted]));
    const problem = await peerLoginProblem(servers, after);
    if (problem === undefined) return [];
    if ((await peerLoginProblem(servers, before)) !== undefined)
      return [`Warning: even with the new value, ${problem}`];
    throw refusal(`with the new value, ${problem}`, [
      "First give the user this password with slotmesh acl apply. To change the default user's password, set requirepass, which sets masterauth too.",
    ]);
  }

  #wantedFor(current: Settings): Settings {
    const { name, value } = this.request;
    const wanted = new Map([[name, value]]);
    if (name === "requirepass" && this.servers.isCluster && logsInAsDefault(current)) {
      wanted.set("masterauth", value);
      // A masteruser is unused without masterauth, and would take effect now.
      if (current.get("masteruser") && !current.get("masterauth")) wanted.set("masteruser", "");
    }
    return wanted;
  }

  #notes(changes: readonly NodeChange[]): string[] {
    const { name } = this.request;
    const notes = [
      !this.servers.isCluster && "The server is not in cluster mode: its master and replicas do not change.",
      name === "requirepass" && "Connected clients stay logged in. New connections need the new password.",
      name === "requirepass" &&
        changes.some(({ wanted }) => wanted.has("masterauth")) &&
        "masterauth changes too, because the nodes log in to each other as the default user.",
      name.startsWith("cluster-bus-") && "The bus reconnects, which can drop Pub/Sub messages in flight.",
    ];
    return notes.filter((note) => note !== false);
  }

  async #execute(changes: readonly NodeChange[]): Promise<void> {
    const { ui } = this;
    const { name } = this.request;
    ui.interruptMessage = undefined; // ignore Ctrl-C: the few remaining requests have a timeout
    const changed = await this.#apply(changes);
    ui.printLine(`${name} is set on ${count(changed.length, "node")}.`);
    const shared = await this.#store(changed);
    const unsaved: string[] = [];
    const saved = await this.#rollout.tryEach(changed, "not saved", async ({ server, wanted }) => {
      const isStored = shared?.isKeptBy(server) && [...wanted.keys()].every((each) => shared.names.has(each));
      if (isStored || (await rewriteConfiguration(server))) return server;
      unsaved.push(server.address);
      return undefined;
    });
    if (saved.length > 0)
      ui.printLine(
        `Saved on ${count(saved.length, "node")}. If the command that starts a node has --${name}, that flag wins at a restart.`,
      );
    if (unsaved.length > 0)
      this.#rollout.shortfalls.push(
        `a restart loses the value on ${unsaved.toSorted().join(", ")}: there is no configuration file to save it in.`,
      );
    shared?.report(this.#rollout);
  }

  /** Stores the values as cluster state, once they are known to work. */
  async #store(changed: readonly NodeChange[]): Promise<SharedChange | undefined> {
    const definitions = await sharedDefinitions(changed);
    const shared = definitions.size === 0 ? undefined : await this.servers.reserve?.();
    await shared?.store(definitions, this.#rollout);
    return shared;
  }

  /**
   * A valid value can still fail to take effect, for example if it names a missing file, or it can lock the
   * operator out. One node therefore goes first, and either failure restores the old value on the changed nodes.
   */
  async #apply(changes: readonly NodeChange[]): Promise<NodeChange[]> {
    const changed: NodeChange[] = [];
    let mustRestore = false;
    for (const wave of this.#wavesOf(changes)) {
      await this.#rollout.tryEach(wave, "failed", async (change) => {
        await writeSettings(change.server, change.wanted).catch((error: unknown) => {
          mustRestore ||= this.#needsAllNodes || isRejection(error);
          throw error;
        });
        changed.push(change);
        if (!ADMISSION_DIRECTIVE.test(this.request.name)) return;
        await requireAdmission(change.server, change.wanted.get("requirepass")).catch((error: unknown) => {
          mustRestore = true;
          throw error;
        });
      });
      if (mustRestore) throw await this.#restore(changed);
    }
    return changed;
  }

  /** @param changes with the replicas first */
  #wavesOf(changes: readonly NodeChange[]): NodeChange[][] {
    if (this.request.name !== PINNED_DIRECTIVE) return [changes.slice(0, 1), changes.slice(1)];
    // A master must never have pinned databases while one of its replicas has none.
    return (this.#isUnpinning ? changes.toReversed() : changes).map((change) => [change]);
  }

  async #restore(changed: readonly NodeChange[]): Promise<OperatorError> {
    const undo = new Rollout(changed.length);
    await undo.tryEach(changed, "still has the new value", revert);
    const restored = changed.length - undo.failures.length;
    return new OperatorError(
      [
        `${this.request.name} could not be set on all nodes:`,
        ...this.#rollout.failures,
        ...undo.failures,
        restored > 0
          ? `The old value was restored on ${count(restored, "node")}. Nothing was saved.`
          : "Nothing was saved.",
      ].join("\n"),
    );
  }
}

/** Omits a value that only some nodes get. */
async function sharedDefinitions(changes: readonly NodeChange[]): Promise<Map<string, string[]>> {
  const definitions = new Map<string, string[]>();
  for (const [name, value] of changes[0]?.wanted ?? []) {
    if (!isShareable(name) || changes.some(({ wanted }) => wanted.get(name) !== value)) continue;
    if (name === REQUIREPASS) definitions.set(name, [passwordRuleOf(value)]);
    else if (name !== "client-output-buffer-limit") definitions.set(name, [value]);
    // This value changes only the classes that it names.
    else definitions.set(name, [(await readSettings(changes[0]!.server, name)).get(name)!]);
  }
  return definitions;
}

/** The requests are pipelined, because an empty `requirepass` leaves the default user without a password. */
async function revert({ server, current, wanted, passwords }: NodeChange): Promise<void> {
  const old = new Map(Array.from(wanted.keys(), (name) => [name, current.get(name) ?? ""]));
  const rules = passwords.map((hash) => `#${hash}`);
  await Promise.all([
    writeSettings(server, old),
    rules.length > 0 && server.ask("ACL", "SETUSER", DEFAULT_USER, "resetpass", ...rules),
  ]);
}

const refusal = (reason: string, lines: readonly string[] = []): OperatorError =>
  new OperatorError([reason, ...lines, "Nothing was changed."].join("\n"));

/** Returns one line for each directive whose value changes. */
function describe({ current, wanted }: NodeChange): string[] {
  return [...wanted].flatMap(([name, value]) => {
    const old = current.get(name) ?? "";
    // Beside `A`, CONFIG GET omits the classes `n`, `o` and `c`.
    const isKnown = name !== "notify-keyspace-events" || !old.includes("A");
    if (isKnown && (old === value || old === normalizedValue(name, value))) return [];
    return `${name}: ${displayedValue(name, old)} -> ${displayedValue(name, value)}`;
  });
}
