// Converts the settings of an outbound connection to the form that the HTTP API's server takes.
import type { Target } from "../../client/resp-client.ts";
import { byteText, toUnicode } from "../../resp/byte-text.ts";
import type { Part } from "../../resp/encode.ts";
import type { ServerAccess } from "./options.ts";

const textOf = (part: Part | undefined): string | undefined =>
  typeof part === "object" ? toUnicode(byteText(part)) : part?.toString();

export const accessOf = ({ username, password, tls, tlsServerName }: Target): ServerAccess => ({
  username: textOf(username),
  password: textOf(password),
  tls,
  tlsServerName,
});
