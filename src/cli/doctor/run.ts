// Implements `slotmesh doctor`: reports what would take a running cluster down.
import { diagnose } from "../../admin/doctor/diagnosis.ts";
import type { DoctorSurvey } from "../../admin/doctor/facts.ts";
import { TIMEOUT_MS } from "../../admin/doctor/node-reader.ts";
import { ClusterSurveyor, surveyServer } from "../../admin/doctor/survey.ts";
import { ignoreStandalone } from "../../admin/live-cluster.ts";
import type { Target } from "../../client/resp-client.ts";
import { exit, exitAtEnd, print } from "../../io/process.ts";
import { onOutputClosed } from "../../io/terminal.ts";
import { connectCluster, readEntry } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { reportText } from "./texts.ts";

/** @param args the arguments after `doctor`, as byte strings (one character per byte) */
export async function runDoctor(args: readonly string[]): Promise<void> {
  const flags = new Flags("doctor", args);
  const [address, ...more] = flags.words;
  if (more.length > 0) throw usageError("doctor", "expected at most one address");
  const report = diagnose(await survey(await readEntry(flags, address)));
  const status = report.ok ? 0 : 1;
  onOutputClosed(() => exit(status));
  print(flags.has("json") ? `${JSON.stringify(report)}\n` : reportText(report));
  exitAtEnd(status);
}

async function survey(entry: Target): Promise<DoctorSurvey> {
  const cluster = await connectCluster(entry, TIMEOUT_MS).catch(ignoreStandalone(entry));
  if (cluster === undefined) return await surveyServer(entry);
  return await new ClusterSurveyor().survey(cluster).finally(() => cluster.close());
}
