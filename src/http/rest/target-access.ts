// Converts the settings of an outbound connection to the form that the HTTP API's server takes.
import { byteTextOf, textOrBytes, toUnicode } from "../../base/byte-text.ts";
import type { Target } from "../../client/resp-client.ts";
import type { ServerAccess } from "./options.ts";

export const accessOf = ({ username, password, tls, tlsServerName }: Target): ServerAccess => ({
  username: username === undefined ? undefined : toUnicode(byteTextOf(username)),
  password: password === undefined ? undefined : textOrBytes(byteTextOf(password)),
  tls,
  tlsServerName,
});
