# A small log with a counter, for the tests of `mtps retrain`. Sourced after lib.sh.
# shellcheck shell=bash
unset MTPS_VERBOSE

day() { # NUMBER ROWS [SIGN]: with -1, users like what they disliked on the other days
    awk -v d="$1" -v rows="$2" -v sign="${3:-1}" 'BEGIN { srand(d); print "ts,user,item,click"
        for (n = 0; n < rows; n++) { i = int(rand() * 60)
            printf "%d,u%d,i%d,%d\n", 1700006400 + 86400 * (d + n / rows), rand() * 100, i,
                rand() < 1 / (1 + exp(-3 * sign * (i / 30 - 1))) } }'
}

model() {
    cat <<'YAML'
version: 2
cluster: {threads: 1}
data:
  train: {files: log}
  time: ts
  counters: [{name: rate, of: item, mean: click, half_life: 2 d}]
features: [{names: [user, item], kind: id}, {name: rate, kind: dense, default: mean, transform: [standardize]}]
tasks: {click: {label: click, loss: bce}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, lanes: 2, optimizer: {adam: {lr: 0.02}}}
publish: {with_counters: true}
YAML
}

scores_of() { # BUNDLE: a checksum of what it predicts for probe.csv
    "$MTPS" predict -q "$1" -i probe.csv -o - 2>/dev/null | checksum
}

member() { # KEY...: that member of the JSON on stdin, however deep and large it is
    python3 -c 'import functools, json, sys; print(functools.reduce(dict.__getitem__, sys.argv[1:], json.load(sys.stdin)))' "$@"
}

with_faults() { # RULES command...
    LD_PRELOAD=$BUILD/tests/libmtps_faults.so FAULTS=$1 "${@:2}"
}
