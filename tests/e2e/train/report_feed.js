// Runs inside of the report of a run with a retrieval task, as report_page.js does.
(() => {
  const lines = [];
  const fact = (ok, sentence, detail) => lines.push(ok ? `ok ${sentence}` : `FAIL ${sentence}: ${detail}`);
  const all = (selector, from = document) => [...from.querySelectorAll(selector)];
  const texts = (selector, from) => all(selector, from).map((e) => e.textContent);
  const measured = JSON.parse(document.getElementById("data").textContent).runs[0].result.eval;

  const cut = all("#results .wide").filter((box) => box.scrollWidth > box.clientWidth);
  fact(!cut.length, "no table of results is cut off", cut.length);
  const tasksOf = (table) => new Set(texts("tbody td:first-child", table));
  fact(all("#results table").every((table) => !tasksOf(table).has("next") || tasksOf(table).size === 1),
       "the retrieval task shares no table", texts("#results td:first-child"));

  // Each cell by its task, its order and its column, as the metric is named in result.json.
  const cells = new Map();
  for (const table of all("#results table")) {
    const heads = texts("th", table), hasOrders = ["list", "ordered by"].includes(heads[1]);
    for (const row of all("tbody tr", table).map((r) => texts("td", r))) {
      const order = hasOrders && !row[1].includes(" ") ? `${row[1]}.` : "";
      heads.forEach((head, k) => cells.set(`${row[0]} ${order}${head}`, row[k].split(" ± ")[0]));
    }
  }
  const written = (name, value) => (/(^|\.)(users|rows)$/.test(name) ? value.toLocaleString("en") : value?.toFixed(5) ?? "");
  const wrong = Object.entries(measured).flatMap(([task, metrics]) =>
    Object.entries(metrics).filter(([name, value]) => cells.get(`${task} ${name}`) !== written(name, value)).map(([name]) => `${task} ${name}`));
  fact(measured.next.users > 0 && !wrong.length, "every metric is in its place, and counts are whole", wrong);

  const errors = JSON.parse(document.getElementById("data").textContent).runs[0].result.task_statistics, shown = texts("#results td");
  const bare = errors.flatMap((s) => Object.entries(measured[s.task]).filter(([name, value]) => /auc|loss|pcoc|mrr|ndcg|recall/.test(name) &&
    !/^(buy_again|discover)/.test(name) && !shown.includes(`${value.toFixed(5)} ± ${s[`${name}_error`]?.toFixed(5)}`)));
  fact(errors.length === 3 && !bare.length, "metrics and baselines have their standard errors", bare);

  const terms = texts("#results dt"), words = Object.values(measured).flatMap(Object.keys).flatMap((name) => name.replace(/@\d+/, "@K").split("."));
  const unexplained = words.filter((word) => ![...terms, "rows", "users", "feed"].includes(word));
  fact(!unexplained.length && !terms.includes("rmse"), "the run's metrics are explained, and no others", unexplained);
  fact(!texts("#runs p").some((text) => text.includes("hot-started")), "a cold start names no source", texts("#runs p"));

  const parts = all("section").map((section) => section.id);
  fact(parts.includes("model") && parts.indexOf("model") < parts.indexOf("curves"), "the model comes before the curves", parts);
  const charts = texts("#curves figcaption b");
  fact(charts.length === 3 && charts.every((title) => title === "loss"), "two validations make no curve of a metric", charts);

  const pre = document.createElement("pre");
  pre.id = "verdict";
  pre.textContent = `\n${lines.join("\n")}\nend\n`;
  document.body.append(pre);
})();
