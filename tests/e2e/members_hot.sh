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
planned "a new task has even gates" 'gate/level0/long .*even gate' "$long"
planned "or copies" '^loaded +(.*)gate/level0/long .*from \1gate/level0/click' "$long" hot_start.new_task.gate=click
for rename in 'task/tap: task/click' 'tower/tap: tower/click, gate/level0/tap: gate/level0/click'; do
    run hot 'tasks.tap={label: click}' "hot_start.rename={$rename}"
    same "rename $rename" "$(aucs old)" "$(aucs new tap)"
done
run hot 'hot_start.perturb={tower: {shrink: 0}}'
same "perturb" "0.50000 0.50000 0.50000" "$(aucs new)"
expect_exit 0 "a new member has no gate to copy" hot model.members=4 hot_start.resize=pad "$long" hot_start.new_task.gate=click
finish
