// Loads the ASN.1 libraries on first use, because they would delay the start of every node without TLS. This file
// is CommonJS because certificates are read synchronously.
module.exports = {
  ber: () => require("asn1js"),
  schema: () => require("@peculiar/asn1-schema"),
  x509: () => require("@peculiar/asn1-x509"),
};
