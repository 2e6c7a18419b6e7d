// Loads the ASN.1 libraries on first use, because they would delay the start of every node without TLS. This file
// is CommonJS because certificates are read synchronously, and JavaScript because Deno 2.0 cannot import `.cts`.
module.exports = {
  ber: () => require("asn1js"),
  schema: () => require("@peculiar/asn1-schema"),
  x509: () => require("@peculiar/asn1-x509"),
};
