// Loads the ASN.1 libraries on first use, because they would delay the start of every node without TLS. This file
// is CommonJS because certificates are read synchronously.
export = {
  ber: (): typeof import("asn1js") => require("asn1js"),
  schema: (): typeof import("@peculiar/asn1-schema") => require("@peculiar/asn1-schema"),
  x509: (): typeof import("@peculiar/asn1-x509") => require("@peculiar/asn1-x509"),
};
