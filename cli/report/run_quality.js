/* The parts of run_page.html that judge a model: what to check, and the importance of columns. This script
 * becomes a part of that page's, whose helpers it uses. docs/reference/metrics.md lists the rules. */

const FEW = 30; /* positives, negatives, groups or users; with fewer, a standard error is itself unreliable */
const LARGE_AUC_ERROR = 0.02;
const LARGE_RECALL_ERROR = 0.1; /* as a share of the recall */
const PERFECT_AUC = 0.99;
const HIGH_AUC = 0.9, DOMINANT_SHARE = 0.7; /* of the AUC above 0.5 */
const LARGE_GAP = 0.15; /* between training and held-out loss, each as a share of a constant's */
const SMALL_DROP = 0.0005;
const COLUMNS_SHOWN = 30;

const objects = (list) => (Array.isArray(list) ? list.filter((o) => o && typeof o === "object") : []);
const ofTask = (byTask, task) => new Map(entries(byTask)).get(task);
const statisticsOf = (measured, task) => objects(measured?.task_statistics).find((s) => s.task === task) ?? {};
const counted = (n, noun) => `${whole(n)} ${noun}${n === 1 ? "" : "s"}`;
const withError = (value, error) => value.toFixed(3) + (isNumber(error) ? ` ± ${error.toFixed(3)}` : "");

/* The metrics of always predicting the mean label. Runs of older releases have none. */
function constantMetrics(m, s) {
  if (!isNumber(s.constant_logloss ?? s.constant_rmse)) return {};
  const all = { auc: 0.5, xauc: 0.5, gauc: 0.5, gxauc: 0.5, list_auc: 0.5, logloss: s.constant_logloss, rmse: s.constant_rmse };
  return Object.fromEntries(entries(all).filter(([name]) => isNumber(m[name])));
}

/* ---- what to check: each rule takes {run, task, m: metrics, s: statistics}, and gives a clause or nothing ---- */

function fewRows({ m, s }) {
  if (isNumber(m.users)) {
    const name = Object.keys(m).find((key) => key.startsWith("recall@")), error = s[`${name}_error`];
    return name && (m.users < FEW || error > LARGE_RECALL_ERROR * m[name]) && `${name} is ${withError(m[name], error)}, from ${counted(m.users, "user")}`;
  }
  const name = isNumber(m.xauc) ? "xauc" : "auc", error = s[`${name}_error`];
  if (!(m.rows < FEW || Math.min(s.positives, m.rows - s.positives) < FEW || error > LARGE_AUC_ERROR)) return null;
  const behind = (isNumber(s.positives) ? `${counted(s.positives, "positive")} in ` : "") + counted(m.rows, "row");
  return isNumber(m[name]) ? `${name} is ${withError(m[name], error)}, from ${behind}` : `it has ${behind}`;
}

function fewGroups({ m, s }) {
  const name = isNumber(m.gxauc) ? "gxauc" : "gauc", error = s[`${name}_error`];
  return isNumber(m[name]) && (s.groups < FEW || error > LARGE_AUC_ERROR) && `${name} is ${withError(m[name], error)}, from ${counted(s.groups, "group")}`;
}

/* An importance that was measured before the run trained on says little about its model. The result of
 * `mtps calibrate` has not trained, and does not know the step of its first training. */
const isCalibratedCopy = (run) => Boolean(run.result?.calibrated) && !run.lines.length;
const hasCurrentImportance = (run) => isNumber(run.importance?.step) &&
  (isCalibratedCopy(run) || [keptStep(run), run.held_out?.step].includes(run.importance.step));
const currentColumns = (run) => (hasCurrentImportance(run) ? objects(run.importance.columns) : []);
const wholeFigure = (run, task) => Object.values(ofTask(run.importance?.eval, task) ?? {})[0];

function leak({ run, task, m, s }) {
  const name = isNumber(m.xauc) ? "xauc" : "auc", before = wholeFigure(run, task), dropOf = (c) => ofTask(c.tasks, task)?.drop;
  if (Math.min(s.positives, m.rows - s.positives) < 10 || m.rows < FEW) return null; /* chance can order so few rows */
  const mayBeHigh = before + (s[`${name}_error`] ?? 0) > HIGH_AUC; /* a small test set must not hide a leak */
  const [column] = currentColumns(run).filter((c) => mayBeHigh && dropOf(c) > DOMINANT_SHARE * (before - 0.5)).sort((a, b) => dropOf(b) - dropOf(a));
  if (column) return `${name} falls from ${before.toFixed(3)} to ${(before - dropOf(column)).toFixed(3)} when the column ${column.column} is shuffled`;
  return m[name] > PERFECT_AUC && `${name} is ${m[name].toFixed(3)}`;
}

/* Both losses are of the same rows, so their difference varies much less than either does. One error is enough. */
function risingLoss({ run, task }) {
  const lossOf = (line) => ofTask(line.tasks, task)?.[name], all = linesOf(run, "valid");
  const name = isNumber(ofTask(all[0]?.tasks, task)?.logloss) ? "logloss" : "rmse";
  const looks = all.filter((line) => isNumber(lossOf(line))), last = looks.at(-1);
  if (!last) return null;
  const best = looks.reduce((a, b) => (lossOf(b) < lossOf(a) ? b : a));
  return lossOf(last) - lossOf(best) > statisticsOf(last, task)[`${name}_error`] &&
    `validation ${name} rose from ${short(lossOf(best))} at step ${whole(best.step)} to ${short(lossOf(last))} at step ${whole(last.step)}`;
}

/* Whether the logged training loss is the log loss of the rows whose mean label the run has counted. */
function hasPlainLoss(run, task) {
  const changes = [`tasks.${task}.row_weight`, `tasks.${task}.loss_expression`, "model.funnel", "data.negatives.keep", "data.negatives.sampled"];
  return changes.every((key) => Number(setting(run, key) || 1) === 1) && !Number(setting(run, `tasks.${task}.list_weight`));
}

/* The rate of positives may differ between the two sets of rows, so each loss is divided by a constant's. */
function trainingGap({ run, task, m, s }) {
  const lines = linesOf(run, "train"), epoch = lines.at(-1)?.epoch;
  const p = objects((run.result?.data ?? run.data)?.training?.labels).find((l) => l.task === task)?.mean;
  if (!(epoch > 1) || !(s.constant_logloss > 0) || !hasPlainLoss(run, task)) return null;
  const stepsOf = (l, i) => (l.epoch > epoch - 1 ? l.step - (lines[i - 1]?.step ?? 0) : 0); /* a line has the mean since the one before */
  const loss = mean(lines.map((l, i) => stepsOf(l, i) * ofTask(l.loss, task))) / mean(lines.map(stepsOf));
  const gap = (m.logloss - 2 * s.logloss_error) / s.constant_logloss - loss / (-p * Math.log(p) - (1 - p) * Math.log(1 - p));
  return gap > LARGE_GAP && `after ${short(epoch)} epochs, logloss is ${short(m.logloss)} on held-out rows, but ${short(loss)} in training`;
}

/* Early stopping has already chosen the best number of epochs. */
const overfitting = (t) => setting(t.run, "train.early_stop") !== "given" && (risingLoss(t) || trainingGap(t));

function behindBaseline({ run, task, m, s }) {
  const loss = isNumber(m.logloss) ? "logloss" : setting(run, `tasks.${task}.loss`) === "mse" && "rmse"; /* other losses do not aim at the mean */
  const constant = s[`constant_${loss}`];
  if (constant > 0 && m[loss] - constant > 2 * s[`${loss}_error`]) return `${loss} is ${short(m[loss])}, and a constant has ${short(constant)}`;
  for (const [rival, order, name] of Object.keys(m).map((key) => key.match(/^(popular|lately|item_rate)\.(recall@\d+|list_auc)$/)).filter(Boolean)) {
    const own = isNumber(m[`served.${name}`]) ? `served.${name}` : name;
    if (m[rival] - m[own] > 2 * Math.hypot(s[`${own}_error`], s[`${rival}_error`])) return `${own} is ${short(m[own])}, and the baseline ${order} has ${short(m[rival])}`;
  }
  return null;
}

const taskChecks = [
  ["The test set is too small.", fewRows, "Hold out more rows before you compare models by these tasks."],
  ["Too few groups have different labels.", fewGroups, "Do not choose a model by these tasks' metrics per group."],
  ["A column may leak the label.", leak, "Remove any column that is only known after the event."],
  ["The model overfits.", overfitting, "Lower train.epochs, or set train.early_stop."],
  ["A baseline is better than the model.", behindBaseline, "Check the epochs, the learning rates and the features."],
];

/* Shuffles differ, so a drop must exceed two standard errors of their mean. Retrieval may need any column. */
function idleColumns(run) {
  const helps = (d) => d.drop > Math.max(SMALL_DROP, (2 * (d.deviation ?? 0)) / Math.sqrt(run.importance.repeats));
  const dropsOf = (c) => entries(c.tasks).map(([, d]) => d).filter((d) => isNumber(d?.drop));
  /* A stored result may not say which columns the counters and joins read. */
  const mayHaveUses = run.config.some(([key]) => /^data\.(counters\W.*\.of|joins\W.*\.as_of)$/.test(key));
  return tasks.some(isRetrieval) ? [] : currentColumns(run).filter((c) => !(c.has_other_uses ?? mayHaveUses) && dropsOf(c).length && !dropsOf(c).some(helps)).map((c) => c.column);
}

function showChecks() {
  part("What to check", runs.flatMap((run) => {
    const say = (title, clauses, advice) => clauses.length && make("div", { class: "check" },
      make("p", null, several ? `${run.name}: ` : "", make("strong", null, title), ` ${advice}`), make("ul", null, clauses.map((clause) => make("li", null, clause))));
    const measured = entries(evalOf(run)).filter(([, m]) => m).map(([task, m]) => ({ run, task, m, s: statisticsOf(resultsOf(run), task) }));
    const idle = idleColumns(run);
    return [...taskChecks.map(([title, rule, advice]) => say(title, measured.filter(rule).map((t) => `${t.task}: ${rule(t)}.`), advice)),
      say("Some columns show no gain in any task.", idle.length ? [someOf(idle, COLUMNS_SHOWN)] : [],
        "They may be useless, or repeat other columns, or the test set is too small to tell. Compare a training without them.")];
  }));
}

/* ---- importance ---- */

function importanceTables(run, head, rows) {
  const shown = entries(run.importance.eval).map(([task]) => task).filter((task) => isNumber(wholeFigure(run, task)));
  const cell = (d, task) => (!isNumber(d?.drop) ? "" : make("span", { class: "load",
    style: { background: `rgba(42, 120, 214, ${0.6 * Math.min(1, Math.max(0, d.drop) / Math.max(0.05, wholeFigure(run, task) - 0.5))})` } },
    `${d.drop < 0 ? "" : "+"}${d.drop.toFixed(4)}`, isNumber(d.deviation) ? make("small", null, ` ± ${d.deviation.toFixed(4)}`) : ""));
  return columnGroups(shown, MOST_COLUMNS - 2).map((some) => table([head, ...some.map((task) => ` ${task}`)],
    rows.map((r) => [String(r[head]) + (r.features?.length > 1 ? ` (${r.features.length} features)` : ""), ...some.map((task) => cell(ofTask(r.tasks, task), task))]), `Importance by ${head}`));
}

function showImportance() {
  const blocks = runs.flatMap((run, i) => {
    const found = run.importance, columns = objects(found?.columns);
    if (!columns.length) return [];
    const needed = columns.filter((c) => c.has_other_uses).map((c) => c.column);
    const folded = (title, head, rows) => rows.length && make("details", null, make("summary", null, `${title} (${rows.length})`), importanceTables(run, head, rows));
    return [several && make("h3", null, runName(i)),
      make("p", { class: "soft" }, `The drop in AUC (XAUC for regressions) when a column is shuffled across ${counted(found.rows, "row")}, ± the standard deviation between shuffles. ` +
        "All features that are computed from the column are shuffled together."),
      needed.length > 0 && make("p", { class: "soft" }, `Counters or joins read these columns too, so the model may need them even without a drop: ${someOf(needed, COLUMNS_SHOWN)}`),
      !hasCurrentImportance(run) && make("p", { class: "bad" }, `This was measured at step ${whole(found.step)}, which is not the run's result. Run mtps importance again.`),
      found.has_other_settings && make("p", null, "This was measured with -c or --set, so its rows may differ from those of the results."),
      ...entries(found.learnt).map(([, learnt]) => make("p", null, `${learnt?.note}.`)),
      ...importanceTables(run, "column", columns.slice(0, COLUMNS_SHOWN)), folded("More columns", "column", columns.slice(COLUMNS_SHOWN)),
      columns.some((c) => c.features?.length > 1) && folded("Single features", "feature", objects(found.importance).filter((r) => !String(r.feature).startsWith("column:")))];
  });
  const canMeasure = !several && entries(runs[0].result?.eval).some(([task]) => !isRetrieval(task));
  part("Importance", blocks.length ? blocks : canMeasure && make("p", { class: "soft" }, "Run ", make("code", null, "mtps importance"), " on this run's directory to see here what each column is worth."));
}
