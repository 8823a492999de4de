# shellcheck shell=bash disable=SC2154 # out: lib.sh
# docs/reference/commands.md: the examples get a small data set, and the page must match the help texts.
before() {
    mtps data synth funnel --rows 4000 --eval-rows 1000 -o . >"$out"
    { echo 'name: my' && grep -v '^name:' config.yaml; } >my.yaml
    cp eval.csv new.csv
    mkdir new vectors
    printf 'id,w0,w1\n1,0.5,-0.25\n2,-0.5,0.25\n' >vectors/id0.csv
    awk '{ print $0 "," (NR == 1 ? "is_like" : NR % 3 == 0) }' eval.csv >new/1.csv
    shorten weights --trials 20 --set data.group=id0 --set 'data.valid={files: [train.csv]}' \
        --set 'ranking={scores: {feed: "click + a * buy"}, params: {a: 1}}'
}

after() {
    local code=0 difference
    difference=$("$TOP/cli/install/commands_page.sh" "$MTPS" | diff "$TOP/docs/reference/commands.md" -) || code=$?
    verdict "$code" "docs/reference/commands.md is up to date" \
        "run: cli/install/commands_page.sh $MTPS >docs/reference/commands.md"$'\n'"$difference"
}
