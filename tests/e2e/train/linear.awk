# A linear model as docs/spec/formulas.md defines it (type lr), trained in double precision by the formulas of
# the docs, with all rows in one batch: what formulas.sh holds the program against. Reads csv rows
# with the columns user, tags, price, label, weight, length; prints each row's score.
#
#   -v loss=bce  steps=5  opt=sgd|adagrad|adam  lr=0.5 (tables)  dense_lr=0.2  l2=0  decay=0
#   -v warmup=0  fall=none|cosine|step  total=steps  clip=0  weighted=0  task_weight=1  pool=mean
#   -v standard=1      price is standardized, else log1p and minmax
#   -v from=N          runs of N steps, each from what the one before has learned: the schedule starts anew
#   -v reset=dense     with the first N, what is no table starts anew, too; state: all that the optimisers keep does
#   -v frozen=M        rows of users do not learn in the first M steps behind N; slow=F: price and tags at F times the rate
function logit(p) { return log(p / (1 - p)) }
function sigmoid(z) { return 1 / (1 + exp(-z)) }
function least(a, b) { return a < b ? a : b }

# What a row's label asks of the output.
function target(i) {
    if (loss == "log_mse") return log(1 + label[i])
    if (loss == "completion") return least(label[i] / long[i], 1)
    return label[i]
}
function slope(z, t) { # of the loss by z
    if (loss == "weighted_logistic") return sigmoid(z) - t * (1 - sigmoid(z))
    if (loss == "huber") return z - t > 1 ? 1 : z - t < -1 ? -1 : z - t
    return loss ~ /mse/ ? 2 * (z - t) : sigmoid(z) - t
}
function first_bias() {
    if (loss == "weighted_logistic") return log(mean)
    return loss ~ /mse|huber/ ? mean : logit(mean)
}
function score(z, i) {
    if (loss == "weighted_logistic") return exp(z)
    if (loss == "log_mse") return z > 0 ? exp(z) - 1 : 0
    if (loss == "completion") return sigmoid(z) * long[i]
    return loss ~ /mse|huber/ ? z : sigmoid(z)
}

# Price as the model reads it: a missing one is the mean of the others.
function read_price(   i, k, sum, low, high, square) {
    for (i = 1; i <= n; i++) if (price[i] != "") { sum += price[i]; k++ }
    for (i = 1; i <= n; i++) x[i] = price[i] == "" ? sum / k : price[i]
    if (!standard) for (i = 1; i <= n; i++) x[i] = log(1 + x[i])
    low = high = x[1]
    sum = 0
    for (i = 1; i <= n; i++) { sum += x[i]; low = least(low, x[i]); high = -least(-high, -x[i]) }
    for (i = 1; i <= n; i++) square += (x[i] - sum / n) ^ 2
    for (i = 1; i <= n; i++) x[i] = standard ? (x[i] - sum / n) / sqrt(square / n) : (x[i] - low) / (high - low)
}

function logit_of(i,   z, k, m, one) {
    z = w["bias"] + w["price"] * x[i] + w["user " user[i]]
    m = split(tags[i], one, " ")
    for (k = 1; k <= m; k++) z += w["tag " one[k]] / (pool == "mean" ? m : 1)
    return z
}
function gradient(i, d,   k, m, one) {
    g["bias"] += d
    g["price"] += d * x[i]
    g["user " user[i]] += d
    m = split(tags[i], one, " ")
    for (k = 1; k <= m; k++) g["tag " one[k]] += d / (pool == "mean" ? m : 1)
}

# Share of the learning rate in the update with this number, from 0.
function schedule(u,   past) {
    if (u < warmup) return (u + 1) / warmup
    if (fall == "step") return 0.5 ^ int(u / 3)
    if (fall != "cosine") return 1
    past = (u - warmup) / (total - warmup)
    return 0.1 + 0.9 * (1 + cos(atan2(0, -1) * past)) / 2
}
function learn(p, d, rate, t) {
    if (opt == "sgd") w[p] -= rate * d
    if (opt == "adagrad") { a[p] += d * d; w[p] -= rate * d / (sqrt(a[p] + start) + 1e-10) }
    if (opt == "adam") {
        a[p] = 0.9 * a[p] + 0.1 * d
        b[p] = 0.999 * b[p] + 0.001 * d * d
        w[p] -= rate * (a[p] / (1 - 0.9 ^ t)) / (sqrt(b[p] / (1 - 0.999 ^ t)) + 0.01)
    }
}

function update(u, since,   p, share, norm, cut, row_t, dense_t, scaled) {
    share = schedule(since)
    norm = sqrt(g["bias"] ^ 2 + g["price"] ^ 2)
    cut = clip > 0 && norm > clip ? clip / norm : 1
    n_cut += cut < 1
    dense_t = reset && u >= from ? since + 1 : u + 1
    row_t = reset == "state" && u >= from ? since + 1 : u + 1
    if (decay) w["price"] -= share * dense_lr * decay * w["price"]
    for (p in g) {
        scaled = (p == "price" || p ~ /^tag/) && slow != "" && u >= from ? slow : 1
        if (p == "bias" || p == "price") learn(p, cut * g[p], scaled * share * dense_lr, dense_t)
        else if (!(p ~ /^user/ && u >= from && since < frozen)) learn(p, g[p] + l2 * w[p], scaled * share * lr, row_t)
    }
}

BEGIN { FS = ","; if (!total) total = steps; if (task_weight == "") task_weight = 1; if (!loss) loss = "bce"; if (!pool) pool = "mean" }
NR > 1 { n++; user[n] = $1; tags[n] = $2; price[n] = $3; label[n] = $4; weight[n] = weighted ? $5 : 1; long[n] = $6 }
END {
    read_price()
    for (i = 1; i <= n; i++) if (label[i] != "") { all += weight[i]; mean += weight[i] * target(i) }
    mean /= all
    w["bias"] = first_bias()
    for (u = 0; u < steps; u++) {
        since = from ? u % from : u
        if (reset == "dense" && u == from) {
            w["bias"] = first_bias()
            w["price"] = a["bias"] = b["bias"] = a["price"] = b["price"] = 0
        }
        if (reset == "state" && u == from) { delete a; delete b }
        delete g
        # The mean over the rows with a label, each as much as it weighs.
        for (i = 1; i <= n; i++)
            if (label[i] != "") gradient(i, task_weight * weight[i] / all * slope(logit_of(i), target(i)))
        update(u, since)
    }
    for (i = 1; i <= n; i++) if (label[i] != "") { labels += weight[i] * label[i]; scores += weight[i] * score(logit_of(i), i) }
    factor = loss == "log_mse" ? labels / scores : 1
    for (i = 1; i <= n; i++) printf "%.9g\n", factor * score(logit_of(i), i)
    print n_cut + 0 >"/dev/stderr"
}
