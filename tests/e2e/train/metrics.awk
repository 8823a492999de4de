# auc, gauc, logloss and pcoc of csv rows with the columns group, label, score, from the definitions: every
# pair of a positive and a negative is looked at. Rows without a label do not count.
function pairs(from, to,   i, j, good, all) { # the share of pairs in order; a tie is half of one
    for (i = from; i < to; i++)
        for (j = from; j < to; j++)
            if (y[i] > y[j]) { all++; good += s[i] > s[j] ? 1 : s[i] == s[j] ? 0.5 : 0 }
    return all ? good / all : -1
}
BEGIN { FS = ","; n = first = 0 }
$2 != "" {
    if (n && $1 != group) end_group()
    group = $1; y[n] = $2; s[n] = $3; n++
    loss -= $2 ? log($3) : log(1 - $3)
    shown += $3; real += $2
}
function end_group(   a) {
    a = pairs(first, n)
    if (a >= 0) { sum += a * (n - first); rows += n - first }
    first = n
}
END { end_group(); printf "%.6f %.6f %.5f %.5f %d\n", pairs(0, n), sum / rows, loss / n, shown / real, n }
