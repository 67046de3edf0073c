// Shows a DiagnoseResponse.

/** @param {MemberReport} report */
const nameOf = (report) => report.member.name ?? hexId(report.member.ID);
/** @type {<Item>(items: Item[], of: (item: Item) => number) => number} */
const sum = (items, of) => items.reduce((total, item) => total + of(item), 0);

/** @param {number} bytes */
function byteSize(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${threeDigits(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {"pass" | "void" | "fail"} tone @param {string} state @param {string} headline @param {string} context */
function showVerdict(tone, state, headline, context) {
  document.body.className = tone;
  for (const [id, text] of Object.entries({sign: {pass: "✓", void: "!", fail: "✕"}[tone], state, headline, context})) setText(id, text);
  showTitle();
}

/** @param {MemberReport} report */
function roleOf(report) {
  if (!report.status) return report.version ? "unknown" : "unreachable";
  if (report.status.leader === report.member.ID) return "leader";
  return report.voter ? "follower" : "learner";
}

// Both indexes are the leader's: those of different members are not read at the same moment.
/** @param {MemberReport} report @param {MemberReport | undefined} leader */
function lagOf(report, leader) {
  if (report === leader) return "0";
  const match = leader?.details?.links?.find((link) => link.to === report.member.ID)?.match;
  return match && count(Math.max(0, number(leader.status?.raftIndex) - number(match)));
}

/** @param {MemberReport} report @param {MemberReport | undefined} leader */
function memberRow(report, leader) {
  const {member, version, status, details} = report;
  const figures = [
    status && count(number(status.raftAppliedIndex)),
    lagOf(report, leader),
    status && byteSize(number(status.dbSize)) + (number(details?.quota_bytes) > 0 ? ` of ${byteSize(number(details?.quota_bytes))}` : ""),
    details && byteSize(number(details.disk_free_bytes)),
    details && count(number(details.watchers)),
  ];
  return make("tr", {}, make("th", {}, nameOf(report)), make("td", {class: roleOf(report)}, roleOf(report)),
    make("td", {class: "mono"}, hexId(member.ID)), make("td", {class: "mono"}, member.clientURLs?.join("\n") ?? "–"),
    make("td", {title: version?.commit}, version?.server ?? "–"),
    ...figures.map((text) => make("td", {class: "number"}, text ?? "–")));
}

/** @param {Finding} finding */
function findingCard({check, severity, cause, evidence, advice, command}) {
  const adviceParts = advice.split("`").map((part, i) => i % 2 ? make("code", {}, part) : part);
  const rows = {Evidence: evidence, Advice: make("span", {}, ...adviceParts), Command: make("code", {}, command)};
  return make("article", {class: "finding", "data-severity": severity, "data-check": check},
    make("h3", {}, make("span", {}, severity), " ", cause),
    make("dl", {}, ...Object.entries(rows).flatMap(([term, text]) => [make("dt", {}, term), make("dd", {}, text)])));
}

/** @param {MemberReport[]} members @param {MemberReport | undefined} own @param {MemberReport | undefined} leader @param {number} tolerance */
function showFigures(members, own, leader, tolerance) {
  const latest = members.flatMap((report) => report.details?.intervals?.slice(-1) ?? []);
  const latency = meanMicros(sum(latest, (each) => number(each.request_seconds)), sum(latest, (each) => number(each.requests)));
  const alarms = new Set(own?.status?.errors?.flatMap((error) => error.match(/alarm:(\w+)/)?.[1] ?? []));
  update(byId("figures"), Object.entries({
    "Leader": leader ? nameOf(leader) : "none",
    "Voters that may fail": `${tolerance} of ${members.filter(({voter}) => voter).length}`,
    "Requests per second": count(sum(latest, requestRate)),
    "Mean latency": latency === null ? "–" : duration(latency),
    "Keys": count(number(own?.details?.keys)),
    "Revision": count(number(own?.status?.header.revision)),
    "Alarms": [...alarms].join(", ") || "none",
  }).map(([label, value]) => make("div", {}, label, make("b", {}, value))));
}

/** @param {Diagnosis} diagnosis */
function showOverview({header, members, merged_findings: findings = [], failure_tolerance: tolerance = 0}) {
  /** @param {Int64 | undefined} id */
  const withId = (id) => members.find((report) => report.member.ID === id);
  const own = withId(header.member_id);
  const leader = withId(own?.status?.leader) ?? members.find((report) => roleOf(report) === "leader");
  const context = `cairn cluster ${hexId(header.cluster_id)}, term ${number(header.raft_term)}, as seen from ${own ? nameOf(own) : hexId(header.member_id)}`;
  const worst = findings[0];
  if (worst?.severity === "critical") showVerdict("fail", "Critical", worst.cause, context);
  else if (worst?.severity === "warning") showVerdict("void", "Warning", worst.cause, context);
  else showVerdict("pass", "Healthy", "No problems found", context);
  showFigures(members, own, leader, tolerance);
  update(byId("findings"), findings.map(findingCard));
  update(byId("members"), members.map((report) => memberRow(report, leader)));
  showRecovery(members);
  showCharts(members);
}
