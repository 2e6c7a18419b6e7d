// Finds out how running nodes, and the operator's own connections, log in: by password or by certificate.
import { byteTextOf } from "../../base/byte-text.ts";
import { connectTo } from "../../client/address.ts";
import { ignoreErrorReply } from "../../client/errors.ts";
import { readInfo } from "../../client/info.ts";
import type { Target } from "../../client/resp-client.ts";
import { COMMON_NAME_FIELD } from "../../io/tls/common-name.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import type { LiveNode } from "../live-cluster.ts";
import { type Login, logsInByCertificate, peerLogin, withCertificate } from "./login.ts";

const DIRECTIVES = [
  "masteruser",
  "masterauth",
  "tls-auth-clients",
  "tls-auth-clients-user",
  "tls-client-cert-file",
  "tls-cluster",
  "tls-replication",
] as const;

export class NodeLogins {
  private constructor(
    private readonly text: (name: (typeof DIRECTIVES)[number]) => string,
    /** The CN that the node presents to other nodes. Empty if there is none, and undefined if it is unknown. */
    private readonly commonName: string | undefined,
  ) {}

  /** Returns undefined if the node's configuration cannot be read. */
  static async read(node: LiveNode): Promise<NodeLogins | undefined> {
    const fields = fieldsOf(await node.askBytes("CONFIG", "GET", ...DIRECTIVES).catch(ignoreErrorReply));
    const text = (name: string): string => String(fields.get(name) ?? "");
    if (!fields.has("masterauth")) return undefined;
    const usesCertificate =
      text("masterauth") === "" && [text("tls-cluster"), text("tls-replication")].includes("yes");
    return new NodeLogins(
      text,
      usesCertificate ? await readCommonName(node, text("tls-client-cert-file") !== "") : "",
    );
  }

  get logsInByCertificate(): boolean {
    return logsInByCertificate(this.text);
  }

  /**
   * Returns this node's login at another node, or undefined if it is unknown.
   * @param link the directive that enables TLS for the connection: for replication, or for slot migration
   */
  loginAt(server: NodeLogins, link: "tls-replication" | "tls-cluster"): Login | undefined {
    const login = peerLogin(this.text("masteruser"), this.text("masterauth"));
    if (!server.logsInByCertificate || this.text(link) !== "yes") return login;
    return this.commonName === undefined ? undefined : withCertificate(login, this.commonName);
  }
}

/** Redis and Valkey do not report the name, but usually present the same certificate as a server. */
async function readCommonName(node: LiveNode, hasClientCertificate: boolean): Promise<string | undefined> {
  const info = await readInfo(node, "server").catch(ignoreErrorReply);
  const reported = info?.get(COMMON_NAME_FIELD);
  if (reported !== undefined || hasClientCertificate || node.target.tls === undefined) return reported;
  const connection = await connectTo(node.target, node.replyTimeoutMs).catch(() => undefined);
  connection?.close();
  return connection?.tls?.peerCommonName;
}

export const operatorLogin = (
  { username = "", password = "", tls }: Target,
  isByCertificate: boolean,
): Login =>
  withCertificate(
    peerLogin(byteTextOf(username), byteTextOf(password)),
    isByCertificate ? tls?.commonName : undefined,
  );

/** Returns the users of the replicas that are connected to a node, as byte strings. */
export async function readReplicaUsers(node: LiveNode): Promise<string[]> {
  const clients = await node.askBytes("CLIENT", "LIST", "TYPE", "replica").catch(ignoreErrorReply);
  return Array.from(String(clients ?? "").matchAll(/ user=([^ \n]+)/g), ([, name]) => name!);
}
