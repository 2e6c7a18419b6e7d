// Name constraints (RFC 5280, section 4.2.1.10) for chain.ts. Host names and IP addresses are compared. A
// constraint on another kind of name rejects every certificate that has such a name, as Deno's own check does.
import type { X509Certificate } from "node:crypto";
import type { GeneralName, GeneralSubtree } from "@peculiar/asn1-x509";
import { builtin } from "../runtime.ts";
import asn1 from "./asn1.cjs";
import { bodyOf, extensionOf } from "./extensions.ts";

const COMMON_NAME = "2.5.4.3";
const EMAIL_ADDRESS = "1.2.840.113549.1.9.1";
const HOST_NAME = /^[\w-]+(\.[\w-]+)+$/;

const kindOf = (name: GeneralName): string | undefined =>
  Object.entries(name).find(([, value]) => value !== undefined)?.[0];

function namesOf(certificate: X509Certificate, isLeaf: boolean): GeneralName[] {
  const { id_ce_subjectAltName, SubjectAlternativeName } = asn1.x509();
  const { subject } = bodyOf(certificate);
  const names = [...(extensionOf(certificate, id_ce_subjectAltName, SubjectAlternativeName) ?? [])];
  const usesCommonName = isLeaf && names.every(({ dNSName }) => dNSName === undefined);
  for (const { type, value } of [...subject].flat()) {
    const text = value.toString();
    if (type === EMAIL_ADDRESS) names.push({ rfc822Name: text });
    if (type === COMMON_NAME && usesCommonName && HOST_NAME.test(text)) names.push({ dNSName: text });
  }
  return [...names, { directoryName: subject }];
}

function isInDomain(host: string, domain: string): boolean {
  const suffix = domain === "" || domain.startsWith(".") ? domain : `.${domain}`;
  return host === domain || host.endsWith(suffix);
}

function isInSubnet(address: string, subnet: string): boolean | undefined {
  const { BlockList, isIP } = builtin("node:net");
  const [network = "", prefix] = subnet.split("/");
  if (prefix === undefined || isIP(address) === 0 || isIP(network) === 0) return undefined;
  if (isIP(address) !== isIP(network)) return false;
  const family = isIP(address) === 4 ? "ipv4" : "ipv6";
  const list = new BlockList();
  list.addSubnet(network, Number(prefix), family);
  return list.check(address, family);
}

/** Compares two names of the same kind. Returns undefined if they cannot be compared. */
function isWithin({ dNSName, iPAddress }: GeneralName, base: GeneralName): boolean | undefined {
  if (dNSName !== undefined) return isInDomain(dNSName.toLowerCase(), base.dNSName!.toLowerCase());
  return iPAddress === undefined ? undefined : isInSubnet(iPAddress, base.iPAddress!);
}

/**
 * @param issued the certificates below the CA, starting with the leaf
 * @param isStrict false ignores the exclusions that cannot be compared
 */
export function permitsNames(
  ca: X509Certificate,
  issued: readonly X509Certificate[],
  isStrict: boolean,
): boolean {
  const { id_ce_nameConstraints, NameConstraints } = asn1.x509();
  const constraints = extensionOf(ca, id_ce_nameConstraints, NameConstraints);
  if (constraints === undefined) return true;
  const names = issued.flatMap((certificate, depth) => namesOf(certificate, depth === 0));
  return names.every((name) => {
    const matches = (subtrees: Iterable<GeneralSubtree> = []): (boolean | undefined)[] =>
      [...subtrees]
        .filter(({ base }) => kindOf(base) === kindOf(name))
        .map(({ base }) => isWithin(name, base));
    const permitted = matches(constraints.permittedSubtrees);
    const isExcluded = matches(constraints.excludedSubtrees).some((match) => match ?? isStrict);
    return !isExcluded && (permitted.length === 0 || permitted.includes(true));
  });
}
