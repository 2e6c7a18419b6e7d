// Sends the keys of open slots from the source to the target with MIGRATE.
import { DEFAULT_USER } from "../../../acl/users.ts";
import { bytesOf } from "../../../base/byte-text.ts";
import { escapeStart } from "../../../base/key-text.ts";
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../../client/errors.ts";
import type { Part } from "../../../resp/encode.ts";
import { LiveNode } from "../../live-cluster.ts";
import { viewOf } from "../../node-view.ts";
import { readSettings } from "../../settings/node-settings.ts";
import { groupBySize } from "../slot-plan.ts";

const KEYS_PER_REQUEST = 100;
/** Both nodes buffer a whole MIGRATE, and Redis serves no client meanwhile. A larger key is sent alone. */
const BYTES_PER_REQUEST = 4 * 2 ** 20;
/** The size assumed for a key if MEMORY USAGE is denied. */
const UNKNOWN_BYTES = BYTES_PER_REQUEST / 10;
/** MIGRATE's timeout, which limits idle time, such as the time in which the target restores one value. */
const IDLE_TIMEOUT_MS = 60_000;
/** The limit for a whole MIGRATE, which can carry 512 MiB over a slow network. */
const REPLY_TIMEOUT_MS = 600_000;
const MAX_KEY_BYTES_SHOWN = 100;

/** @param key a byte string */
export const keyText = (key: string): string => `"${escapeStart(key, MAX_KEY_BYTES_SHOWN)}"`;

/** Returns up to `limit` keys of a slot, as byte strings. */
export const keysInSlot = async (node: LiveNode, slot: number, limit: number): Promise<string[]> =>
  (await node.askBytes("CLUSTER", "GETKEYSINSLOT", slot, limit)) as string[];

export class KeySender {
  private constructor(
    private readonly source: LiveNode,
    /** A second connection to the source, with a timeout that suits MIGRATE. */
    private readonly link: LiveNode,
    /** The arguments of MIGRATE that precede the keys. */
    private readonly prefix: readonly Part[],
  ) {}

  /** The source must know the target. The caller closes the sender. */
  static async open(source: LiveNode, target: LiveNode): Promise<KeySender> {
    const [address, login] = await Promise.all([addressOf(source, target), loginOf(source, target)]);
    // REPLACE is safe: clients use the source's copy of a key as long as it exists. The target has a second
    // copy only after a MIGRATE whose reply was lost.
    const prefix = [...address, "", 0, IDLE_TIMEOUT_MS, "REPLACE", ...login, "KEYS"];
    return new KeySender(source, await LiveNode.open(source.target, REPLY_TIMEOUT_MS), prefix);
  }

  /** Empties the slots on the source, one after another. The source keeps each key that the target rejects. */
  async send(slots: readonly number[], onSent: (keyCount: number) => void): Promise<void> {
    const firstRequests = await Promise.all(slots.map((slot) => this.#nextRequests(slot)));
    for (const [i, slot] of slots.entries())
      for (let requests = firstRequests[i]!; requests.length > 0; requests = await this.#nextRequests(slot))
        for (const keys of requests) {
          await this.#migrate(slot, keys);
          onSent(keys.length);
        }
  }

  close(): void {
    this.link.close();
  }

  /** Lists some of the slot's remaining keys, grouped into requests. */
  async #nextRequests(slot: number): Promise<string[][]> {
    const { source } = this;
    const keys = await keysInSlot(source, slot, KEYS_PER_REQUEST);
    if (keys.length <= 1) return keys.map((key) => [key]);
    const sizes = await Promise.all(
      keys.map((key) => source.ask("MEMORY", "USAGE", bytesOf(key)).catch(ignoreErrorReply)),
    );
    const bytes = Float64Array.from(sizes, (size) => Number(size ?? UNKNOWN_BYTES));
    return groupBySize([...keys.keys()], bytes, BYTES_PER_REQUEST).map((group) => group.map((i) => keys[i]!));
  }

  async #migrate(slot: number, keys: readonly string[]): Promise<void> {
    try {
      await this.link.ask("MIGRATE", ...this.prefix, ...keys.map(bytesOf));
    } catch (error) {
      if (!(error instanceof NodeReplyError)) throw error;
      const remaining = new Set(await keysInSlot(this.source, slot, KEYS_PER_REQUEST));
      const rejected = keys.find((key) => remaining.has(key)) ?? keys[0]!;
      throw new OperatorError(`MIGRATE of the key ${keyText(rejected)} failed: ${error.reply}`, {
        cause: error,
      });
    }
  }
}

/**
 * Returns the address at which the source reaches the target. MIGRATE uses TLS if the source has `tls-cluster`,
 * whereas CLUSTER NODES shows the ports that match this command's own connection.
 */
async function addressOf(source: LiveNode, target: LiveNode): Promise<[host: string, port: number]> {
  const line = (await viewOf(source)).nodes.find(({ id }) => id === target.id);
  if (line === undefined) throw new OperatorError(`${source.address} does not know ${target.address}`);
  const host = line.ip || target.target.host;
  const tlsCluster = (await readSettings(source, "tls-cluster").catch(ignoreErrorReply))?.get("tls-cluster");
  const usesTls = tlsCluster === "yes";
  if (tlsCluster === undefined || usesTls === (source.target.tls !== undefined)) return [host, line.port];
  const name = usesTls ? "tls-port" : "port";
  const ports = await readSettings(target, name, `cluster-announce-${name}`);
  return [host, Number(ports.get(`cluster-announce-${name}`)) || Number(ports.get(name)) || line.port];
}

/**
 * Returns the arguments with which the source logs in to the target: the operator's password. An operator who
 * is identified by a certificate has none, so the source logs in as it does for replication.
 */
async function loginOf(source: LiveNode, target: LiveNode): Promise<Part[]> {
  const { username, password, tls } = target.target;
  if (password !== undefined)
    return username === undefined ? ["AUTH", password] : ["AUTH2", username, password];
  if (tls?.commonName === undefined) return [];
  if ((await target.text("ACL", "WHOAMI").catch(ignoreErrorReply)) === DEFAULT_USER) return [];
  const own = await readSettings(source, "masteruser", "masterauth").catch(ignoreErrorReply);
  const masterauth = own?.get("masterauth");
  return masterauth ? ["AUTH2", bytesOf(own?.get("masteruser") || DEFAULT_USER), bytesOf(masterauth)] : [];
}
