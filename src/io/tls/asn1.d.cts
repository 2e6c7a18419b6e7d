// The types of asn1.cjs.
declare const libraries: {
  ber(): typeof import("asn1js");
  schema(): typeof import("@peculiar/asn1-schema");
  x509(): typeof import("@peculiar/asn1-x509");
};
export = libraries;
