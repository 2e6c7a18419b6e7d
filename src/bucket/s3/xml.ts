// Reads the XML of S3's replies.
import { parseXml, XmlElement } from "@rgrove/parse-xml";

/** S3 writes a control character of a key or a message as a reference, which XML 1.0 forbids. */
const CHARACTER_REFERENCE = /&#(x[\da-f]+|\d+);/gi;

function allowedReference(reference: string, digits: string): string {
  const code = Number(`0${digits}`);
  const isForbidden = code < 0x20 ? ![0x9, 0xa, 0xd].includes(code) : code === 0xfffe || code === 0xffff;
  return isForbidden ? "\uFFFD" : reference;
}

/** Returns the root element, or undefined for a body that is not XML, such as a gateway's error page. */
export function rootOf(body: Uint8Array): XmlElement | undefined {
  try {
    // A store sends white space to keep a slow request alive.
    const text = new TextDecoder().decode(body).trim();
    return parseXml(text.replaceAll(CHARACTER_REFERENCE, allowedReference)).root ?? undefined;
  } catch {
    return undefined;
  }
}

/** Returns the elements with this name at any depth, including `element` itself. */
export function elementsOf(element: XmlElement | undefined, name: string): XmlElement[] {
  if (element === undefined) return [];
  if (element.name === name) return [element];
  return element.children.flatMap((child) => (child instanceof XmlElement ? elementsOf(child, name) : []));
}

/** Returns the text of the first element with this name. */
export const textOf = (element: XmlElement | undefined, name: string): string | undefined =>
  elementsOf(element, name)[0]?.text;
