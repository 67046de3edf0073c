// Fills the page from the data that cmd/cairn-bench/report/html_report.cc put into it.

const result = JSON.parse(document.getElementById("data").textContent);
const find = (selector) => document.querySelector(selector);
const number = {class: "number"};

function table(head, rows) {
  return make("table", {},
    make("thead", {}, make("tr", {}, ...head.map((name, i) => make("th", {scope: "col", class: i > 0 ? "number" : null}, name)))),
    make("tbody", {}, ...rows));
}

// The line that a run has in the chart beside it.
function sample(place) {
  return make("svg", {class: "sample", viewBox: "0 0 26 10", "aria-hidden": "true"}, make("path", {class: `run run-${place}`, d: "M0 5H26"}));
}

function showLoad({name, description, runs, figures = []}) {
  const section = make("section", {class: "load"}, make("h2", {}, name), make("p", {class: "note"}, description));
  find("#loads").append(section);
  const cell = (text) => make("td", number, text);
  if (figures.length > 0) {
    section.append(make("div", {class: "wide"}, table(["", "cairn", "etcd", "cairn ÷ etcd (range of rounds)"],
      figures.map((row) => make("tr", {}, make("td", {}, row.label), cell(row.cairn), cell(row.etcd), cell(row.ratio))))));
  }
  if (runs.length === 0) return;  // A trial that times single events has no curves.
  new LatencyChart(section, runs);
  const micros = (value) => cell(value === null ? "–" : `${threeDigits(value)} µs`);
  section.append(make("div", {class: "wide"}, table(
    ["", "Operations/s", "p50", "p99", "p99.9", "p99.99", "max", "errors", "server CPU", "client CPU"],
    runs.map((run, i) => make("tr", {}, make("td", {}, sample(i), run.name), cell(count(run.per_second)),
      ...run.percentiles.map((value) => cell(duration(value))), cell(count(run.errors)), micros(run.server_cpu), micros(run.client_cpu))))));
}

// One chart, and a button for each run where there are several.
function showTime() {
  const runs = result.loads.flatMap((load) => load.runs.map((run) => ({name: `${load.name}: ${run.name}`, levels: run.levels})))
    .filter(({levels}) => levels[0].ok.length > 1);
  find("#time").hidden = runs.length === 0;
  if (runs.length === 0) return;
  const heading = find("#time h2");
  const show = ({levels}) => {
    find("#time .chart").replaceChildren();
    new TimeChart(find("#time .chart"), heading, {levels, faults: [], marks: [], last: levels[0].slice * levels[0].ok.length});
  };
  if (runs.length > 1) {
    const buttons = runs.map(({name}) => make("button", {type: "button", "aria-pressed": "false"}, name));
    const press = (chosen) => {
      buttons.forEach((button, i) => button.setAttribute("aria-pressed", i === chosen));
      show(runs[chosen]);
    };
    buttons.forEach((button, i) => button.addEventListener("click", () => press(i)));
    find("#time .choice").append(...buttons);
    press(0);
  } else {
    show(runs[0]);
  }
}

find("main").hidden = false;
find("#result h1").textContent = result.headline;
find("#result .ran").textContent = result.ran;
find("#warnings").append(...result.warnings.map((warning) => make("li", {}, `${warning[0].toUpperCase()}${warning.slice(1)}.`)));
result.loads.forEach(showLoad);
showTime();
