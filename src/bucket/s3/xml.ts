// Reads the XML of S3's replies.
import { parseXml, XmlElement } from "@rgrove/parse-xml";

/** Returns the root element, or undefined for a body that is not XML, such as a gateway's error page. */
export function rootOf(body: Uint8Array): XmlElement | undefined {
  try {
    // A store sends white space to keep a slow request alive.
    return parseXml(new TextDecoder().decode(body).trim()).root ?? undefined;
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
