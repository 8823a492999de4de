#!/usr/bin/env bash
# A hot start treats every member as it treats a single model.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
sed 's/^  type: mmoe/&\n  members: 3/' small.yaml >three.yaml

train() { # RUN KEY=VALUE...
    local dir=$1
    shift
    "$MTPS" train -q -c three.yaml --run-dir "$dir" "${@/#/--set=}"
}
hot() { # KEY=VALUE...: from `old` into `new`, without a step
    rm -rf new
    train new hot_start.from=old hot_start.mode=all train.max_steps=0 "$@"
}
aucs() { # RUN [TASK]: of each member
    "$MTPS" eval --ckpt "$1" 2>/dev/null | sed -n "s/^${2:-click} *members auc //p"
}
keeps() { # SENTENCE KEY=VALUE...
    run hot "${@:2}"
    same "$1" "$(aucs old)" "$(aucs new)"
}
planned() { # SENTENCE LINE KEY=VALUE...: the plan has such a line for each member
    local sets=(hot_start.from=old hot_start.mode=all "${@:3}")
    run "$MTPS" hotstart plan -c three.yaml "${sets[@]/#/--set=}"
    same "$1" 3 "$(grep -cE "$2" "$out")"
}

expect_exit 0 "three members" train old
long='tasks.long={label: "play > 10"}'
keeps "freeze" train.max_steps=9 'hot_start.freeze=[{names: [table, expert, gate, task/click]}]'
keeps "lr_scale" train.max_steps=9 'hot_start.lr_scale={table: 1e-12, expert: 1e-12, gate: 1e-12, tower: 1e-12}'
keeps "only_new" train.max_steps=9 "$long" hot_start.new_task.only_new=9
keeps "new experts have no share" model.experts.count=6 hot_start.resize=pad
keeps "include" hot_start.mode=sparse 'hot_start.include=[expert, gate, task/click]'
planned "exclude" '^initialised .*tower/like .*excluded' 'hot_start.exclude=[task/like]'
planned "a pattern may name one member" 'excluded' 'hot_start.exclude=[member1/tower]'
planned "a new task has even gates" 'gate/level0/long .*uniform gate' "$long"
planned "or copies" '^loaded +(.*)gate/level0/long .*from \1gate/level0/click' "$long" hot_start.new_task.gate=click
for rename in 'task/tap: task/click' 'tower/tap: tower/click, gate/level0/tap: gate/level0/click'; do
    run hot 'tasks.tap={label: click}' "hot_start.rename={$rename}"
    same "rename $rename" "$(aucs old)" "$(aucs new tap)"
done
run hot 'hot_start.perturb={tower: {shrink: 0}}'
same "perturb" "0.50000 0.50000 0.50000" "$(aucs new)"
expect_exit 0 "a new member has no gate to copy" hot model.members=4 hot_start.resize=pad "$long" hot_start.new_task.gate=click

# Rows: each member has its own columns.
columns() { "$MTPS" ckpt dump --table item "$1" 2>/dev/null | tail -n +2 | cut -d, -f4- | cut -d, -f"$2" | checksum; }
keeps "a larger dim" tables.default.dim=12 hot_start.resize=pad
run hot tables.default.dim=2 model.members=2 hot_start.resize=cut
same "a smaller dim and fewer members" "$(columns old 1,2,9,10)" "$(columns new 1-)"
run hot tables.default.dim=9 hot_start.resize=pad
mv new padded
run hot hot_start.from=padded hot_start.resize=cut
mv new back
run hot
same "pad and cut give back rows and their state" "$(digest new)" "$(digest back)"
run hot tables.default.dim=9 hot_start.resize=pad 'hot_start.perturb={table: {shrink: 0.5}}'
same "new columns are not perturbed" "$(columns padded 9,18,27)" "$(columns new 9,18,27)"
expect_error 78 'model.members is 1 with dim 24, but the checkpoint has 3 members with dim 8' "three members are not one of their width" \
    hot hot_start.mode=sparse model.members=1 tables.default.dim=24
"$MTPS" ckpt dump --table item old -o item.csv >/dev/null 2>&1
run "$MTPS" ckpt import --table item --csv item.csv -o imported
run hot hot_start.from=imported hot_start.mode=sparse
same "imported rows may be those of all members" "$(columns old 1-)" "$(columns new 1-)"
for type in lr deepfm; do
    rm -r old
    run train old model.type=$type
    keeps "$type: columns follow a new task" model.type=$type "$long"
    run hot model.type=$type tasks.click=null
    same "$type: and a removed one" "$(aucs old like)" "$(aucs new like)"
    expect_error 78 'model.members is 2' "$type: fewer members need resize" hot model.type=$type model.members=2
done
finish
