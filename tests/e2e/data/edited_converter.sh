#!/usr/bin/env bash
# An edited converter runs again, and an unchanged one does not.
# shellcheck source=tests/e2e/lib.sh disable=SC2016 # the converters' shells expand these
. "${TOP:?}/tests/e2e/lib.sh"

mkdir bin log "my rules"
export PATH=$work/bin:$PATH RULES=$work
day() { awk -v d="$1" 'BEGIN { print "item,click"; for (i = 0; i < 200; i++) print i % 9 "," (i % 9 < d + 2 ? "yes" : "no") }' >"log/$1.csv"; }
converters() { # LABEL-OF-YES LABEL-OF-NO
    echo "s/yes/$1/; s/no/$2/" | tee labels.sed >"my rules/all.sed"
    printf '#!/bin/sh\necho >>calls\nexec sed "%s" "$1"\n' "$(cat labels.sed)" >bin/to-rows
    chmod +x bin/to-rows
}
job() { # COMMAND
    rm -rf "a cache" calls
    cat >job.yaml <<YAML
data: {train: log, cache: a cache, command: [$1, '{file}']}
features: [{name: item}]
tasks: {click: {label: click}}
model: lr
YAML
    converters 0 1
    prepare
}
prepare() { "$MTPS" data prepare -q -c job.yaml >"$out" 2>"$err"; }
entries() { find "a cache" -name '*.rows' | wc -l; }
conversions() { local before && before=$(entries) && prepare && echo $(($(entries) - before)); }
trained() { "$MTPS" train -q job.yaml --run-dir run --fresh "$@" >"$out" 2>"$err" && digest run; }
day 1 && day 2

while read -r command; do
    job "$command"
    converters 0 1
    same "[$command]: a new time alone is no change" 0 "$(conversions)"
    converters 1 0
    same "  but an edit converts both files again" 2 "$(conversions)"
    same "  only once" 0 "$(conversions)"
done <<'COMMANDS'
sh, -c, 'cat $0|sed -f labels.sed;'
sh, -c, 'sed -f "$RULES/labels.sed" $0'
sed, -flabels.sed
sed, --file=my rules/all.sed
sh, -c, 'sed -f "my rules/all.sed" $0'
sh, -c, 'chmod +x bin/to-rows; bin/to-rows $0'
sh, -c, 'to-rows $0'
to-rows
COMMANDS
same "no converter runs for a check" 4 "$(wc -l <calls)"
same "the model is that of an empty cache" "$(trained --set data.cache=empty)" "$(trained)"

job "sed, -f, labels.sed"
converters 1 0
same "a file that is a whole argument converts again" "$(digest run)" "$(trained)"

job to-rows
sed -i '2,$d' "a cache"/*.known
same "entries without a note stay valid" "0 2" "$(conversions) $(wc -l <calls)"
converters 1 0
same "  and a later edit is noticed" 2 "$(conversions)"
converters 0 1
same "  until it is undone" 0 "$(conversions)"

# Each version of this program runs the converter with the real shell.
interpreter() { printf '#!/bin/sh\n# %s\nexec /bin/sh "$@"\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
while read -r expected name command; do
    interpreter "$name" old
    job "$command"
    interpreter "$name" new
    same "[$command]: another $name converts $expected files" "$expected" "$(conversions)"
done <<'COMMANDS'
0 python3 python3, bin/to-rows
0 python3.11 env, python3.11, bin/to-rows
0 python3.13t python3.13t, bin/to-rows
0 python3-dbg python3-dbg, bin/to-rows
0 pipenv pipenv, bin/to-rows
0 perl sh, -c, 'bin/perl bin/to-rows $0'
2 python3-rows python3-rows, bin/to-rows
COMMANDS
job "python3, -c, 'to-rows \$0'"
for entry in "a cache"/*.known; do printf '%016x %016x ppython3\n' 1 1 >>"$entry"; done
same "an interpreter in a stored note converts nothing" 0 "$(conversions)"
converters 1 0
same "  but its edited script does" 2 "$(conversions)"
rm bin/p*

touch rare.log errors.log
job "sh, -c, 'echo \$0 | tee -a all.log >&2; [ \$0 != log/3.csv ] || date | tee rare.log >&2; to-rows \$0 2>>errors.log'"
day 3 && prepare
echo rotated | tee all.log >errors.log
same "files that the command writes convert nothing" 0 "$(conversions)"
finish
