// The part of cross-spawn that is used here. The package has no type declarations.
declare module "cross-spawn" {
  export { spawn as default } from "node:child_process";
}
