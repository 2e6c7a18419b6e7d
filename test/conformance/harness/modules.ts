// slotmesh has five built-in modules. The judge has only one of them, vector sets.

/** Matches one of the other modules in a printed reply to HELLO or MODULE LIST. */
const OTHER_MODULE = String.raw`(?:%4|\*8)\\r\\n\$4\\r\\nname\\r\\n\$\d+\\r\\n(?:ReJSON|bf|search|timeseries)\\r\\n.*?args\\r\\n\*0\\r\\n`;
const OTHER_MODULES = new RegExp(String.raw`\*5\\r\\n(?:${OTHER_MODULE}){4}`, "g");

/** Removes the modules that the judge lacks from replies that `printable` has formatted. */
export const withoutOtherModules = (text: string): string =>
  text.replaceAll(OTHER_MODULES, String.raw`*1\r\n`);
