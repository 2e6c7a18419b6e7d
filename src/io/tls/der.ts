// Decodes the DER structures for which the X.509 library has no schema.
import asn1 from "./asn1.cjs";

export type Element = import("asn1js").AsnType;

/** Returns the first element and the bytes after it. Throws if the element is malformed. */
export function decodeDer(bytes: Uint8Array): { readonly element: Element; readonly rest: Uint8Array } {
  const { result, offset } = asn1.ber().fromBER(bytes);
  if (offset < 0) throw new Error(result.error);
  return { element: result, rest: bytes.subarray(offset) };
}

export const childrenOf = (element: Element | undefined): Element[] =>
  element instanceof asn1.ber().Constructed ? element.valueBlock.value : [];

export const oidOf = (element: Element | undefined): string =>
  element instanceof asn1.ber().ObjectIdentifier ? element.getValue() : "";
