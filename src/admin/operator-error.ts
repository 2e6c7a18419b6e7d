export { OperatorError } from "../client/errors.ts";
