// Runs inside of a copy of a report: measures what the browser laid out and leaves one
// line per fact, "ok SENTENCE" or "FAIL SENTENCE: detail".
(() => {
  const lines = [];
  const fact = (ok, sentence, detail) => lines.push(ok ? `ok ${sentence}` : `FAIL ${sentence}: ${detail}`);
  const all = (selector, from = document) => [...from.querySelectorAll(selector)];
  const section = (id) => document.getElementById(id);
  const data = JSON.parse(section("data").textContent);

  const parts = ["runs", "results", "curves", "calibration", "time", "model", "gates-and-experts", "embedding-tables", "decisions", "configuration", "warnings"];
  fact(parts.every(section), "every part is there", parts.filter((p) => !section(p)));
  fact(document.documentElement.scrollWidth <= window.innerWidth, "the page does not scroll sideways",
       `${document.documentElement.scrollWidth} > ${window.innerWidth}`);
  fact(!all("b, i, script", section("main")).some((e) => e.tagName !== "B" || e.textContent.startsWith("x")) && !window.broken,
       "names of tasks and runs stay text", "an element of a name is there");
  fact(all("h3", section("curves")).some((h) => h.textContent === "<b>x<!--<script>"),
       "and are shown as they are", all("h3", section("curves")).map((h) => h.textContent));

  const boxes = all("g", all("svg.model")[0]).map((g) => all("text", g).map((t) => t.textContent));
  const towers = data.runs[0].model.blocks.filter((b) => b.entry === "tower");
  fact(boxes.some((lines) => lines[0] === `tower × ${towers.length}` && lines[1] === "mlp [1]" && / parameters$/.test(lines[2])),
       "the model's blocks are drawn with shapes and parameters", boxes);
  fact(all("td", section("model")).some((td) => td.textContent === "tower/<b>x<!--<script>"), "and their names stay text", boxes);

  // Curves: inside of their drawings, higher values higher up, as many points as lines.
  const charts = all("svg");
  fact(charts.length > 6, "there are curves", charts.length);
  const outside = charts.flatMap((svg) => {
    const box = svg.getBoundingClientRect();
    return all("text, polyline, circle", svg).filter((e) => {
      const b = e.getBoundingClientRect();
      return b.left < box.left - 1 || b.right > box.right + 1 || b.top < box.top - 1 || b.bottom > box.bottom + 1;
    }).map((e) => `${e.tagName} ${e.textContent} in ${svg.getAttribute("aria-label")}`);
  });
  fact(!outside.length, "nothing leaves its drawing", outside.slice(0, 5));
  const small = charts.flatMap((svg) => all("text", svg)).filter((t) => t.getBoundingClientRect().height < 10);
  fact(!small.length, "texts of curves are legible", small.length);
  const title = (svg) => svg.getAttribute("aria-label");
  const loss = charts.find((svg) => title(svg) === "loss by step");
  const task = loss.closest(".charts").previousElementSibling.textContent;
  const train = data.runs[0].lines.filter((l) => l.kind === "train");
  const ys = all("polyline.line", loss)[0].getAttribute("points").split(" ").map((p) => Number(p.split(",")[1]));
  const values = train.map((l) => l.loss[task]);
  const wrong = values.filter((v, i) => i && Math.abs(v - values[i - 1]) > 0.01 && (v > values[i - 1]) !== (ys[i] < ys[i - 1]));
  fact(ys.length === train.length && !wrong.length, "a curve has each value in its place", `${ys.length} of ${train.length}, ${wrong}`);

  const tenths = Object.values(data.runs[0].result.calibration)[0];
  const dots = all("svg", section("calibration"))[0].querySelectorAll("circle");
  fact(tenths.length === 10 && dots.length === 20 && tenths.every(([p], i) => !i || p >= tenths[i - 1][0]),
       "calibration has ten parts of each run, in order", `${tenths.length} ${dots.length}`);

  // By keyboard: from end to end, with the value said.
  const press = (key) => loss.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
  loss.focus();
  fact(document.activeElement === loss, "a chart takes the focus", document.activeElement.tagName);
  press("Home");
  press("ArrowRight");
  press("ArrowLeft");
  const said = loss.getAttribute("aria-valuetext");
  fact(said.startsWith(`step ${train[0].step}: `) && said.includes(String(Number(values[0].toPrecision(5)))), "and says its values by arrow keys", said);
  fact(loss.parentElement.querySelector("output").textContent === said, "also to who sees it", said);

  // Tables: every row as wide as its head; the difference of the runs is named.
  const ragged = all("table").filter((t) => new Set(all("tr", t).map((r) => r.children.length)).size !== 1);
  fact(all("table").length > 6 && !ragged.length, "tables have equal rows", ragged.length);
  const torn = all("td, th").flatMap((cell) => [...cell.childNodes]).filter((n) => n instanceof Text).flatMap((text) =>
    [...text.data.matchAll(/[a-z0-9]+/gi)].filter((word) => {
      const range = new Range();
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      return range.getClientRects().length > 1;
    }));
  fact(!torn.length, "no word or number is split over two lines", torn.slice(0, 5));
  const other = all("table", section("configuration"))[0];
  const keys = all("tbody tr", other).map((r) => r.firstChild.textContent);
  fact(keys.includes("model.experts.count") && !keys.includes("train.batch_size"), "settings that differ are listed, others are not", keys);
  const rows = all("tbody tr", section("embedding-tables")).map((r) => r.textContent);
  fact(rows.some((r) => r.startsWith("user8211")), "tables have their rows", rows);
  const read = all("tbody tr", section("data-read")).map((r) => r.textContent), kept = data.runs[0].data.training.rows_kept;
  fact(read[0].includes(kept.toLocaleString("en")) && read.some((r) => r.includes("<b>x<!--<script>")), "the rows and labels that were read are there", read);
  fact(section("warnings").textContent.includes("<i>careful</i></script>"), "warnings of the log are there", section("warnings").textContent);

  const members = Object.values(data.runs[1].lines.findLast((l) => l.members).members).flat();
  const shown = all("#members tbody tr").map((r) => r.textContent);
  fact(shown.length === 6 && members.every((m) => shown.some((r) => r.includes(m.auc.toFixed(5)))), "each member has its metrics", shown);

  // In print all settings are open, and closed again afterwards.
  const details = document.querySelector("details");
  window.dispatchEvent(new Event("beforeprint"));
  const open = details.open;
  window.dispatchEvent(new Event("afterprint"));
  fact(open && !details.open, "print shows what is folded", `${open} ${details.open}`);
  fact(performance.getEntriesByType("resource").length === 0, "nothing is loaded", "requests");

  const pre = document.createElement("pre");
  pre.id = "verdict";
  pre.textContent = `\n${lines.join("\n")}\nend\n`;
  document.body.append(pre);
})();
