// Fills the page from the data that jepsen/report/write_report.cc put into it.

const run = JSON.parse(document.getElementById("data").textContent);
const find = (selector) => document.querySelector(selector);
const SIGNS = {pass: "✓", fail: "✕", void: "∅"};

function table(head, rows) {
  const style = ({number, wide}) => (number ? "number" : wide ? "dots-cell" : null);
  const cell = (value, column, name) => make(name, {class: style(head[column]), scope: name === "th" ? "row" : null}, value);
  return make("table", {},
    make("thead", {}, make("tr", {}, ...head.map((column) => make("th", {scope: "col", class: style(column)}, column.name)))),
    make("tbody", {}, ...rows.map((row) => make("tr", {}, ...row.map((value, i) => cell(value, i, i === 0 ? "th" : "td"))))));
}

function showVerdict() {
  const header = find("#verdict");
  header.classList.add(run.verdict);
  header.querySelector(".sign").textContent = SIGNS[run.verdict];
  header.querySelector(".word").textContent = run.verdict.toUpperCase();
  header.querySelector("h1").textContent = run.headline;
  header.querySelector(".ran").textContent = run.ran;
  if (!run.command) return;
  const command = header.querySelector(".command");
  command.hidden = false;
  command.querySelector("code").textContent = run.command;
  if (!navigator.clipboard) return;
  const copy = make("button", {type: "button", "aria-label": "Copy the command that repeats this run"}, "Copy");
  copy.addEventListener("click", async () => {
    await navigator.clipboard.writeText(run.command);
    copy.textContent = "Copied";
  });
  command.append(copy);
}

function showWitnesses() {
  find("#witnesses").hidden = run.checks.every(({witness}) => !witness);
  for (const check of run.checks) {
    if (!check.witness) continue;
    const {reason, operations, blame, story, left_out: leftOut} = check.witness;
    const box = make("article", {class: "witness", "aria-label": `${check.name}: ${reason}`},
      make("h2", {}, reason === run.headline ? `Violation of “${check.name}”` : reason),
      make("ol", {}, ...story.map((words, i) =>
        make("li", {}, make("span", {class: "number-of"}, String(i + 1)), make("span", {}, words)))));
    find("#witnesses").append(box);
    new Timeline(box, {operations, blame, faults: run.faults});
    box.append(make("p", {class: "note"}, `This is the smallest part found of the history that breaks “${check.name}” by itself` +
      (leftOut ? `, and ${count(leftOut)} more operations of it are in verdict.json.` : ".")));
    box.append(make("details", {}, make("summary", {}, "The same operations as a list"),
      make("ol", {}, ...operations.map(({words}) => make("li", {}, words)))));
  }
}

function showChecks() {
  find("#checks ul").append(...run.checks.map(({name, verdict, promise, judged, reason}) => make("li", {},
    make("span", {class: `verdict ${verdict}`}, `${SIGNS[verdict]} ${verdict}`),
    make("span", {}, name),
    make("span", {class: "reason"}, judged ? `${promise} (${judged}) ` : promise, verdict === "pass" ? reason : make("b", {}, reason)))));
  find("#checks").hidden = run.checks.length === 0;
}

function showOutput() {
  if (!run.output) return;
  const {lines, left_out: leftOut} = run.output;
  const from = leftOut ? lines[0].time : 0;
  const events = run.faults.filter(({end}) => end >= from).flatMap((fault) => [
    {time: fault.start, text: nameOfFault(fault), isFault: true}, {time: fault.end, text: `${fault.fault} ends`, isFault: true}]);
  const list = find("#output ol");
  if (leftOut) list.append(make("li", {}, `The ${count(leftOut)} earlier lines are in output.jsonl.`));
  list.append(...[...lines, ...events].sort((a, b) => a.time - b.time).map(({time, text, isFault}) =>
    make("li", {class: isFault ? "of-fault" : null}, make("span", {class: "when"}, clock(time, 1e4)), make("span", {}, text))));
  find("#output").hidden = false;
  list.scrollTop = list.scrollHeight;
}

// A dot for each value on a logarithmic axis, so that hundreds can be seen at once; null, "never", is a cross at the end.
function dots(values, {low, high}) {
  const x = (micros) => `${2 + 94 * Math.min(1, Math.max(0, (Math.log10(Math.max(micros, 1)) - low) / (high - low)))}%`;
  return make("svg", {class: "dots", "aria-hidden": "true"}, make("line", {class: "grid", x1: "2%", x2: "96%", y1: 9, y2: 9}),
    ...values.map((value) => (value === null ? make("text", {class: "never", x: "97%", y: 13}, "✕")
      : make("circle", {cx: x(value), cy: 9, r: 4}))));
}

// The axis of dots(): a label for every second power of ten, which is what a narrow screen has room for.
function dotsAxis({low, high}) {
  const axis = make("svg", {class: "dots", "aria-hidden": "true"});
  for (let power = high; power >= low; power -= 2) {
    axis.append(make("text", {x: `${2 + (94 * (power - low)) / (high - low)}%`, y: 13, "text-anchor": "middle"}, duration(10 ** power)));
  }
  return axis;
}

function showRecovery() {
  find("#recovery").hidden = run.faults.length === 0;
  const longest = run.recovery.reduce((most, {gap}) => Math.max(most, gap.worst ?? 0), 1e5);
  const axis = {low: 3, high: Math.ceil(Math.log10(longest))};
  const number = true;
  find("#recovery .wide").append(table(
    [{name: "Fault"}, {name: "Count", number}, {name: "Next write", number}, {name: "At worst", number}, {name: "Longest gap", number},
      {name: "At worst", number}, {name: dotsAxis(axis), wide: true}],
    run.recovery.map(({fault, times, next, gap}) => [fault, count(times), duration(next.median), duration(next.worst),
      duration(gap.median), duration(gap.worst), dots(run.faults.filter((each) => each.fault === fault).map((each) => each.gap), axis)])));
  find("#recovery").append(make("details", {}, make("summary", {}, `Each of the ${count(run.faults.length)} faults`),
    make("div", {class: "wide"}, table(
      [{name: "Fault"}, {name: "Start", number}, {name: "Duration", number}, {name: "Next write", number}, {name: "Longest gap", number}],
      run.faults.map((fault) => [nameOfFault(fault), clock(fault.start), duration(fault.end - fault.start), duration(fault.next),
        duration(fault.gap)])))));
}

function showOperations() {
  const number = true;
  find("#operations .wide").append(table(
    [{name: ""}, {name: "ok", number}, {name: "failed", number}, {name: "unknown", number}, {name: "p50", number}, {name: "p99", number},
      {name: "max", number}],
    run.operations.map(({f, ok, fail, unknown, p50, p99, max}) =>
      [f, count(ok), count(fail), count(unknown), ...[p50, p99, max].map((value) => (ok ? duration(value) : "–"))])));
}

function showErrors() {
  find("#errors .wide").append(run.errors.length === 0 ? make("p", {class: "note"}, "None.") : table(
    [{name: "Message"}, {name: "Count", number: true}, {name: "First at", number: true}],
    run.errors.map(({text, times, first}) => [text, count(times), first === null ? "" : clock(first)])));
}

function showRun() {
  const list = find("#run dl");
  for (const [name, value] of run.facts) list.append(make("dt", {}, name), make("dd", {}, value));
}

find("main").hidden = false;
showVerdict();
showWitnesses();
showOutput();
showChecks();
showRecovery();
showOperations();
showErrors();
showRun();
find("#time").hidden = run.levels.length === 0;
if (run.levels.length) {
  const marks = run.checks.filter(({witness}) => witness).map(({name, witness: {operations, blame}}) =>
    ({name, time: operations[blame[0] ?? 0].start}));
  if (run.checks.some(({name, verdict}) => name === COMMAND_LANE && verdict === "fail")) marks.push({name: COMMAND_LANE, time: run.output.ended});
  new TimeChart(find("#time .chart"), find("#time h2"),
    {levels: run.levels, faults: run.faults, marks, last: run.last, leaders: run.leaders, output: run.output?.lines});
}
