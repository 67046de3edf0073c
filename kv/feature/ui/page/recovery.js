// The state of scheduled backups and of the archive.

/** @param {Int64} unixMs */
const timeText = (unixMs) => new Date(number(unixMs)).toISOString();

/** @param {number} seconds */
function ageText(seconds) {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** @param {string} kind @param {string} member @param {Child} destination @param {Child[]} facts @param {Child[]} problems */
function recoveryRow(kind, member, destination, facts, problems) {
  const failures = problems.filter(Boolean).map((text) => make("div", {class: "error"}, text));
  return make("tr", {}, make("th", {}, kind), make("td", {}, member), make("td", {class: "bytes"}, destination),
    make("td", {}, ...failures, ...facts.filter(Boolean).map((text) => make("div", {}, text))));
}

/** @param {MemberReport} report @param {Backups} backups */
function backupRow(report, backups) {
  const {directory, error, seconds_since_success: age, seconds_until_attempt: wait} = backups;
  return recoveryRow("Backups", nameOf(report), displayField(directory), [
    number(age) < 0 ? "No backup yet" : `Last backup ${ageText(number(age))} ago`,
    `Next attempt in ${ageText(Math.max(0, number(wait)))}`,
  ], [error]);
}

/** @param {MemberReport} report @param {Archive} archive */
function archiveRow(report, archive) {
  if (!archive.writing) return recoveryRow("Archive", "–", archive.url, [], ["No member is writing it"]);
  const since = archive.first_time ? `, from ${timeText(archive.first_time)}` : "";
  return recoveryRow("Archive", nameOf(report), archive.url, [
    archive.first_revision ? `Revisions ${archive.first_revision} to ${archive.revision}${since}` : "Nothing can be restored yet",
    `Lag ${ageText(number(archive.lag_seconds))}`,
    archive.base_time && `Last base backup ${timeText(archive.base_time)}`,
  ], [archive.error, archive.base_error, archive.cleanup_error, archive.loss, archive.gaps && `Gaps: ${archive.gaps}`,
    archive.needs_base ? "New changes cannot be restored until a base backup succeeds" : null]);
}

/** @param {MemberReport[]} members */
function showRecovery(members) {
  const rows = members.flatMap((report) => report.details?.backups ? backupRow(report, report.details.backups) : []);
  const archiving = members.find((report) => report.details?.archive?.writing) ?? members.find((report) => report.details?.archive);
  if (archiving?.details?.archive) rows.unshift(archiveRow(archiving, archiving.details.archive));
  update(byId("recovery"), rows);
  byId("recovery-table").hidden = rows.length === 0;
  byId("recovery-note").hidden = rows.length > 0;
}
