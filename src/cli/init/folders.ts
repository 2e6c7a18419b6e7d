// Writes what leaves the directory of `slotmesh init`: the hosts' folders, the Kubernetes Secret and the profile.
import { Buffer } from "node:buffer";
import { splitWords } from "../../base/words.ts";
import { type Address, addressText } from "../../client/address.ts";
import { fileLines } from "../../config/file-text.ts";
import { certify, type Renewal } from "./certificates.ts";
import type { InitDirectory } from "./directory.ts";
import { folderOf, type InitHost, type InitPlan } from "./plan.ts";
import { REDIRECT_TO_NAMES } from "./secrets.ts";

export const PROFILE_FILE = "admin.profile";
export const SECRET_FILE = "kubernetes/secret.yaml";
export const HOST_CONFIG = "slotmesh.conf";
export const SHARED_FILES = ["ca.crt", "users.acl", "shared.conf"] as const;

export const peersOf = ({ hosts }: InitPlan): string => hosts.map(addressText).join(",");

export function writeHostFolder(
  directory: InitDirectory,
  plan: InitPlan,
  host: InitHost,
  renewal: Renewal,
): void {
  const folder = folderOf(plan, host);
  certify(directory, folder, [...new Set([host.host, ...host.ips, ...plan.names])], renewal);
  for (const name of SHARED_FILES) directory.write(`${folder}/${name}`, directory.require(name));
  directory.keep(
    `${folder}/host.env`,
    () => `BIND=${host.host}\nPORT=${host.port}\nPEERS=${peersOf(plan)}\n`,
  );
  directory.keep(
    `${folder}/${HOST_CONFIG}`,
    () => "include $CONFIG_DIR/shared.conf\n# Add the settings of only this host here.\n",
  );
}

/** The names and the port are those of docs/deploy/kubernetes.yaml. */
const podsOf = ({ namespace, dnsDomain }: InitPlan): Address[] =>
  [0, 1, 2].map((i) => ({ host: `slotmesh-${i}.slotmesh.${namespace}.svc.${dnsDomain}`, port: 7000 }));

/** All pods share one certificate, because they mount the same Secret. */
export function writeSecret(directory: InitDirectory, plan: InitPlan, renewal: Renewal): void {
  const { namespace, dnsDomain } = plan;
  const domain = `.${namespace}.svc.${dnsDomain}`;
  const services = ["slotmesh", "slotmesh-proxy"].flatMap((service) =>
    ["", `.${namespace}`, `.${namespace}.svc`, domain].map((suffix) => service + suffix),
  );
  certify(directory, "kubernetes", [`*.slotmesh${domain}`, ...services, ...plan.names], renewal);
  const files = {
    // No certificate can list the pods' addresses, which change.
    "secrets.conf": `${directory.require("shared.conf")}\n${REDIRECT_TO_NAMES}\n`,
    "users.acl": directory.require("users.acl"),
    "ca.crt": directory.require("ca.crt"),
    "node.crt": directory.require("kubernetes/node.crt"),
    "node.key": directory.require("kubernetes/node.key"),
    [PROFILE_FILE]: PROFILE_LOGIN + podsOf(plan).map(addressLine).join(""),
  };
  const data = Object.entries(files).map(
    ([name, text]) => `  ${name}: ${Buffer.from(text, "latin1").toString("base64")}\n`,
  );
  const metadata = `  name: slotmesh\n  namespace: "${namespace}"\n  labels: { app.kubernetes.io/name: slotmesh }\n`;
  directory.write(SECRET_FILE, `apiVersion: v1\nkind: Secret\nmetadata:\n${metadata}data:\n${data.join("")}`);
}

const PROFILE_LOGIN =
  "# A connection profile for --profile or SLOTMESH_PROFILE.\ntls yes\ncacert ca.crt\nuser admin\n";
const addressLine = (address: Address): string => `address ${addressText(address)}\n`;

/** Only appends to an existing profile, which the operator may have edited. */
export function writeProfile(directory: InitDirectory, plan: InitPlan, newHosts: readonly Address[]): void {
  const all = plan.hosts.length > 0 ? plan.hosts : podsOf(plan);
  const text = directory.keep(
    PROFILE_FILE,
    () => `${PROFILE_LOGIN}pass-file admin.password\n${all.map(addressLine).join("")}`,
  );
  const present = new Set(fileLines(text).map((line) => splitWords(line)?.join(" ")));
  const missing = newHosts.map((host) => addressLine(host).trimEnd()).filter((line) => !present.has(line));
  directory.append(PROFILE_FILE, missing);
}
