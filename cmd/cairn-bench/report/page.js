// Fills the page from the data that cmd/cairn-bench/report/html_report.cc put into it.

const result = JSON.parse(document.getElementById("data").textContent);
const find = (selector) => document.querySelector(selector);
const number = {class: "number"};

function table(head, rows) {
  return make("table", {},
    make("thead", {}, make("tr", {}, ...head.map((name, i) => make("th", {scope: "col", class: i > 0 ? "number" : null}, name)))),
    make("tbody", {}, ...rows));
}

function showLatency({description, run}) {
  const section = find("#latency");
  section.append(make("p", {class: "note"}, description));
  new LatencyChart(section, run.curve);
  const cell = (text) => make("td", number, text);
  const micros = (value) => cell(value === null ? "–" : `${threeDigits(value)} µs`);
  section.append(make("div", {class: "wide"}, table(
    ["", "Operations/s", "p50", "p99", "p99.9", "p99.99", "max", "errors", "server CPU", "client CPU"],
    [make("tr", {}, make("td", {}, run.name), cell(count(run.per_second)),
      ...run.percentiles.map((value) => cell(duration(value))), cell(count(run.errors)), micros(run.server_cpu), micros(run.client_cpu))])));
}

function showTime({levels}) {
  const [{slice, ok}] = levels;
  find("#time").hidden = ok.length < 2;
  if (ok.length > 1) new TimeChart(find("#time .chart"), find("#time h2"), {levels, faults: [], marks: [], last: slice * ok.length});
}

find("main").hidden = false;
find("#result h1").textContent = result.headline;
find("#result .ran").textContent = result.ran;
find("#warnings").append(...result.warnings.map((warning) => make("li", {}, `${warning[0].toUpperCase()}${warning.slice(1)}.`)));
showLatency(result);
showTime(result.run);
