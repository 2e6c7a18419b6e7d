// Checks that the data of every release opens whole. data/ has the files, in a folder for each release.
import { afterEach, describe } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { checkAllTypes } from "./checks/all-types.ts";
import { checkLogs, checkSnapshots } from "./checks/basics.ts";
import { checkDeployment } from "./checks/deployment.ts";
import { checkEndings } from "./checks/endings.ts";
import { checkFieldsAndUsers } from "./checks/fields-and-users.ts";
import { checkModules } from "./checks/modules.ts";
import { checkPolicies } from "./checks/policies.ts";
import { checkSettings } from "./checks/settings.ts";

const FORMATS = [
  ["0.1.0", "6c12dee", [checkSnapshots]],
  ["0.1.0", "b2bb7648", [checkSnapshots, checkLogs]],
  ["0.1.0", "e0e89448", [checkSnapshots, checkLogs, checkFieldsAndUsers]],
  ["0.2.0", "d4308903", [checkSnapshots, checkLogs, checkModules]],
  ["0.3.0", "c039e5f9", [checkSnapshots, checkLogs, checkSettings, checkDeployment]],
  ["0.4.0", "027e3374", [checkSnapshots, checkLogs, checkSettings, checkEndings]],
  [
    "0.5.0",
    "6742d22a8",
    [checkSnapshots, checkLogs, checkSettings, checkEndings, checkAllTypes, checkPolicies],
  ],
] as const;

const scope = fileScope();
// Each test has its own servers, and a hundred idle ones would slow down the other tests.
afterEach(() => scope.close(), 60_000);

for (const [version, release, checks] of FORMATS)
  describe(`${version} (${release})`, () => {
    for (const check of checks) check(scope, release);
  });
