#!/usr/bin/env bash
# bench: prints what it measured, in the promised form, and leaves nothing behind.
# Whether the figures are good is not a test's business.
. "${TOP:?}/tests/e2e/lib.sh"

rows 1 2000 >train.csv
rows 2001 2400 >eval.csv
config small >small.yaml

positive() { # KEY: its first value in $out
    awk -v v="$(json "$1" <"$out")" 'BEGIN { exit !(v + 0 > 0) }'
}

expect_exit 0 "bench step runs" "$MTPS" bench step -q -c small.yaml --rounds 1 --seconds 0.05 --json
for key in samples_per_s bound_samples_per_s ratio model; do
    check "bench step says $key" positive "$key"
done
# The bound is measured in processor time here, which other programs on the machine do not change.
bound() { # option...: the bound of a small model
    LD_PRELOAD=$BUILD/tests/libmtps_faults.so FAULTS='clock * cpu -1 0;' \
        "$MTPS" bench step -q -c small.yaml --rounds 3 --seconds 0.05 --json --set cluster.threads=1 --set model.type=share_bottom \
        --set 'model.towers.layers=[]' --set 'model.bottom.layers=[4]' "$@" 2>/dev/null </dev/null | json bound_samples_per_s
}
plain=$(bound)
attends=$(bound --set 'features.tags.pool={attention: {target: item, layers: [256, 256]}}')
check "products of attention are in the bound ($plain, $attends samples/s)" awk -v a="$plain" -v b="$attends" 'BEGIN { exit !(b > 0 && b < a / 2) }'

wide=(bench step -q -c small.yaml --rounds 1 --seconds 0.02 --set train.lanes=1 --set train.batch_size=512
    --set 'model.experts.layers=[256, 128]')
expect_exit 0 "bench step with more threads than cores" "$MTPS" "${wide[@]}" --threads 8 --json
same "names them" 8 "$(json threads <"$out")"
phase_sum() { # KEY: its sum over the phases in $out
    sed 's/.*"phases"//' "$out" | grep -oE "\"$1\":[^,}]+" | awk -F: '{ sum += $2 } END { print sum }'
}
near() { awk -v a="$1" "BEGIN { b = $2; exit !(a > 0 && a > 0.999 * b && a < 1.001 * b) }"; }
total=$(json total_us <"$out") critical=$(json critical_path_us <"$out")
serial=$(json serial_us <"$out") barriers=$(json barriers <"$out")
check "the total is the sum of the phases and the serial time" near "$total" "$(phase_sum total_us) + $serial"
check "the critical path is that of their busiest threads" near "$critical" "$(phase_sum busiest_us) + $serial"
check "the barriers are those of the phases" near "$barriers" "$(phase_sum barriers)"
check "the prediction adds 5 us for each" near "$(json predicted_us <"$out")" "$critical + 5 * $barriers"
check "the threads share the lane ($critical of $total us)" awk "BEGIN { exit !($critical < $total / 2) }"
expect_exit 0 "the same as a table" "$MTPS" "${wide[@]}" --threads 3
for phase in batches prepare examples weights apply serial; do
    check "with the phase $phase" grep -qE "^$phase +[0-9]+ +[0-9]+" "$out"
done
check "and the prediction" grep -qE '^total [0-9]+ us, critical path [0-9]+ us, .* a step takes [0-9]+ us$' "$out"
expect_error 64 'threads' "no threads" "$MTPS" "${wide[@]}" --threads 0

expect_exit 0 "bench step runs under mpirun" ranks 3 "$MTPS" bench step -q -c small.yaml --rounds 1 --seconds 0.05 --json
same "one JSON document from all ranks" 1 "$(wc -l <"$out")"
check "the busiest server's time is there" positive server_us

# Freed memory is overwritten, so that texts of options that are gone show.
expect_exit 0 "--form keeps the options before it" env MALLOC_PERTURB_=165 \
    "$MTPS" bench step -q -c small.yaml --seed 7 --form gather --rounds 1 --seconds 0.02 --json

expect_exit 0 "bench data runs" "$MTPS" bench data -c small.yaml --rounds 2 --set data.cache=cache --json
same "a line for each stage" "prepare read batches" "$(sed -E 's/.*"name":"([a-z]+)".*/\1/' "$out" | xargs)"
same "all are rows a second" 3 "$(grep -cE '"value":[1-9][0-9.e+]*,"unit":"rows/s"' "$out")"
check "its prepared files are gone" rmdir cache

expect_error 64 "no benchmark is given" "a benchmark has to be named" "$MTPS" bench -c small.yaml
expect_error 64 "no benchmark 'stp'" "an unknown one is refused" "$MTPS" bench stp -c small.yaml
expect_error 66 "nowhere.csv" "missing data is one line" "$MTPS" bench data -c small.yaml --set 'data.train.files=[nowhere.csv]' --set data.cache=cache
finish
