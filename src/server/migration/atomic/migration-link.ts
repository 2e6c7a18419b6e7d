// Connects to the other node of an atomic slot migration, and adds the remedy to a denial of access.
import { explainDenial } from "../../../migration/slot-export.ts";
import { openMemberLink } from "../member-link.ts";

export const openMigrationLink: typeof openMemberLink = (parts, state, peer, request) =>
  openMemberLink(parts, state, peer, {
    ...request,
    closed: (reason) => request.closed(explainDenial(reason)),
  });
