// Implements `slotmesh init`: writes the files of a cluster with TLS and users, or brings them up to date.
import { canAnnounce } from "../../admin/host/addresses.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { addressText } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import { isIpAddress } from "../../cluster/ip-address.ts";
import { exists } from "../../io/disk.ts";
import { resolveHost } from "../../io/dns.ts";
import { print, printWarning } from "../../io/process.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { addApplications, readApplications } from "./applications.ts";
import { CA_DAYS, createCa } from "./certificates.ts";
import { InitDirectory, PLAN_FILE } from "./directory.ts";
import { writeHostFolder, writeProfile, writeSecret } from "./folders.ts";
import { folderOf, type InitHost, type InitPlan, planText, readNumber, readPlan } from "./plan.ts";
import {
  checkSharedFiles,
  createSecrets,
  pinsDatabases,
  readGuarantees,
  redirectsToNames,
} from "./secrets.ts";
import { nextSteps } from "./texts.ts";

const DEFAULT_DAYS = 730;

/** @param args the arguments after `init`, as byte strings (one character per byte) */
export async function runInit(args: readonly string[]): Promise<void> {
  const flags = new Flags("init", args);
  const [path, ...more] = flags.words;
  if (!path || more.length > 0) throw usageError("init", "expected one directory; commas separate the hosts");
  const days = readNumber("--days", flags.text("days"), CA_DAYS / 2) ?? DEFAULT_DAYS;
  const renewal = { isForced: flags.has("renew"), days };
  const applications = readApplications(flags);
  const directory = new InitDirectory(toUnicode(path));
  if (directory.read(PLAN_FILE) === undefined) readPlan(flags); // invalid flags must not create the directory
  directory.open();
  const earlier = readEarlierPlan(directory);
  const given = readPlan(flags, earlier);
  const known = new Set(earlier?.hosts.map(addressText));
  const isNew = (host: InitHost): boolean =>
    !known.has(addressText(host)) || !exists(directory.pathOf(folderOf(given, host)));
  const usesNames = redirectsToNames(directory) ?? given.hosts.every(({ host }) => canAnnounce(host));
  const hosts = await Promise.all(
    given.hosts.map((host) => (isNew(host) ? withAddress(host, usesNames) : host)),
  );
  const plan = { ...given, hosts };
  const added = {
    hosts: hosts.filter(isNew),
    hasPods: plan.namespace !== earlier?.namespace,
    applications,
    isFirstRun: earlier === undefined,
  };

  // Once a folder exists, a host may use it, and a new CA or secret would lock that host out.
  if (![PLAN_FILE, "hosts", "kubernetes"].some((name) => exists(directory.pathOf(name)))) {
    createCa(directory);
    createSecrets(directory, usesNames);
  }
  checkSharedFiles(directory);
  addApplications(directory, applications);
  for (const host of hosts) writeHostFolder(directory, plan, host, renewal);
  if (plan.namespace !== undefined) writeSecret(directory, plan, renewal);
  writeProfile(directory, plan, added.hosts);
  // Last, so that the repetition of an interrupted run finds the same hosts new.
  directory.write(PLAN_FILE, planText(plan));
  if (added.hosts.length > 0 && hosts.length < 3)
    printWarning("a cluster survives the loss of a host only if it has at least three");
  print(nextSteps(directory, plan, added, readGuarantees(directory), pinsDatabases(directory)));
}

function readEarlierPlan(directory: InitDirectory): InitPlan | undefined {
  const text = directory.read(PLAN_FILE);
  try {
    return text === undefined ? undefined : readPlan(new Flags("init", text.split(/\s+/)));
  } catch (error) {
    throw error instanceof OperatorError
      ? new OperatorError(`${directory.pathOf(PLAN_FILE)}: ${error.message}`)
      : error;
  }
}

/**
 * Adds the IP address of a host's name. Rejects if clients could not verify the host's certificate.
 * @param usesNames true if the cluster redirects clients to names, and false if to IP addresses
 */
async function withAddress(listed: InitHost, usesNames: boolean): Promise<InitHost> {
  const { host, ips } = listed;
  if (usesNames && !canAnnounce(host))
    throw new OperatorError(
      `this cluster redirects clients to names, so ${host} needs a name of letters, digits, hyphens and dots`,
    );
  if (isIpAddress(host) || ips.length > 0) return listed;
  const ip = await resolveHost(host);
  if (ip !== undefined && isIpAddress(ip)) return { ...listed, ips: [ip] };
  if (!usesNames)
    throw new OperatorError(
      `cannot resolve ${host}, whose certificate needs its IP address: write ${host}=IP`,
    );
  printWarning(`cannot resolve ${host}, so its certificate has only the name; ${host}=IP adds an address`);
  return listed;
}
