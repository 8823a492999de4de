# Small models with the digests that every processor, compiler and library must train them to.
# Together they use every model type's layers, every optimiser, transform, loss and loss balancing.
# Sourced after lib.sh; it writes their data and configurations into the current folder.
#
# A change that alters the arithmetic on purpose changes the digests. Take the new ones from the
# output of e2e.golden_digests, and say so in CHANGELOG.md.
# shellcheck shell=bash
declare -A golden=(
    [mmoe]=56bcd24c87b15d7ffe30eb7491597226
    [ple]=7578d38ca82601f9684f138fbc7a3012
    [cgc]=c2377b824865c7f08ec1ab30b40f6d70
    [deepfm]=83dfe6c3d071b774f856db38b9fd6d78
    [wide_deep]=f154d1f2412ff89cc3072a596eda121d
    [two_tower]=274be841a908d5461d81ffc0a1ef8bd9
    [aitm]=0866b53c39c3c82e4674e588e8a09215
    [esmm]=f874ad5975a5abb8bb798608adbcf506
    [bf16]=4a44dea6f4b2b5e83921749f1a3d471b
)
# shellcheck disable=SC2034
golden_scores=95fa153caf02e6581f86e8debe39f152 # the SHA-256 of mmoe's scores, shortened
# shellcheck disable=SC2034
f32_models=(mmoe ple cgc deepfm wide_deep two_tower aitm esmm)

# Only whole numbers are computed, so every awk writes the same file. It has bytes above 127,
# missing values, zeros of both signs and equal times.
awk 'BEGIN {
    print "time,user,item,city,tags,price,change,click,like,play,length"
    split("Köln Bonn 北京 Århus", cities, " ")
    split("-0.0 0.0 1e-40 2.5e3 -7.25", changes, " ")
    for (i = 1; i <= 1200; i++) {
        u = i * 7919 % 211; v = (i * 104729 + int(i / 97)) % 83; h = (i * 31 + u * 17 + v * 13) % 100
        tags = ""
        for (k = 0; k < i % 5; k++) tags = tags (k ? " " : "") "t" (v + k * 5) % 19 ":0." 1 + (h + k) % 9
        click = 40 * (u % 5 + v % 7) + h > 220
        seconds = i % 13 ? 10 + v % 20 : 0
        printf "%d,u%d,i%d,%s,%s,%s,%s,%d,%d,%d.%d,%d\n", 1700000000 + int(i / 3) * 600, u, v, cities[1 + u % 4],
            tags, i % 11 ? v * 3 % 50 "." h : "", changes[1 + h % 5], click, click && v % 3 == 0,
            int(seconds * (u % 4) / 3), h, seconds
    }
}' >golden.csv

cat >base.yaml <<'YAML'
version: 2
seed: 7
data:
  train: golden.csv
  cache: cache
  counters: [{name: shown, of: city, time: time}]
features:
  - {names: [user, item]}
  - {name: town, expr: 'lower(substr(city, 0, 3))'}
  - {name: hour, expr: 'hour(time)'}
  - {name: pair, cross: [town, item]}
  - {name: tags, split: " ", weight_split: ":", pool: mean}
  - {name: recent, column: tags, split: " ", weight_split: ":", pool: sqrtn, table: tags, max_len: 2}
  - {name: bucket, column: price, bucketize: 8}
  - {name: level, kind: one_hot, column: length, max_levels: 9}
  - {name: price, kind: dense, default: mean, transform: [log1p, standardize]}
  - {name: change, kind: dense, transform: [{clip: [0, 5]}, minmax]}
  - {name: shown, kind: dense, transform: [standardize]}
  - {name: formula, kind: dense, expr: 'exp(-price / 9) + log2(length + 1) / 4 - sqrt(log(price + 2)) % 0.7'}
tables:
  default: {dim: 8, init: {normal: 0.05}}
tasks: {click: {label: click}, like: {label: like}}
train: {batch_size: 256, lanes: 2, staleness: 0, epochs: 2, max_steps: 6}
cluster: {threads: 1, wire: f32}
YAML

model_file() { # NAME, with its settings on stdin
    { printf 'version: 2\nname: %s\ninclude: base.yaml\n' "$1" && cat; } >"$1.yaml"
}

# The layers are wide enough that products skip the zeros of ReLU.
model_file mmoe <<'YAML'
features:
  - {name: history, column: tags, split: " ", pool: {attention: {target: item, layers: [20, 8]}}}
tasks:
  play: {label: play, loss: log_mse, row_weight: 'length / 20 + 0.5'}
  watched: {label: play, loss: completion, duration: length}
  odds: {label: play, loss: weighted_logistic, weight: 0.1}
model:
  type: mmoe
  experts: {count: 2, layers: [72, 66]}
  towers: {layers: [9], activation: silu}
  balance: uncertainty
train:
  form: gather
  optimizer: {adam: {lr: 0.003, weight_decay: 0.01}}
  schedule: {warmup_steps: 2, decay: {cosine: {floor: 0.1}}}
YAML
model_file ple <<'YAML'
tables:
  default: {optimizer: {ftrl: {l1: 0.0001, l2: 0.1}}}
  user: {dtype: bf16, optimizer: rowwise_adagrad, init: {uniform: 0.1}}
tasks:
  play: {label: play, loss: huber, weight: 0.1}
model:
  type: ple
  experts: {own: 1, shared: 1, levels: 2, layers: [16], activation: gelu, norm: layer, dropout: 0.2}
  gates: {layers: [6], activation: tanh}
  towers: {layers: [8]}
  cross: {layers: 2, rank: 3}
  balance: pcgrad
train: {form: project, clip_norm: 0.1, schedule: {decay: {step: {every: 2, factor: 0.7}}}}
YAML
model_file cgc <<'YAML'
tables:
  pair: {admit: {min_count: 2}, evict: {max_rows: 100}, l2: 0.01}
tasks:
  play: {label: 'play / 30', loss: mse, present: 'length > 0'}
model: {type: cgc, experts: {own: 1, shared: 2, layers: [12]}, towers: {layers: [5]}, balance: mgda}
train: {optimizer: adagrad, staleness: 1, fresh_steps: 1}
cluster: {wire: bf16}
YAML
model_file deepfm <<'YAML'
tables: {default: {optimizer: adam}}
model: {type: deepfm, bottom: {layers: [17, 5]}, members: 2}
YAML
model_file wide_deep <<'YAML'
tables: {default: {optimizer: sgd}}
model:
  type: wide_deep
  wide: {features: [user, pair, price], optimizer: ftrl}
  bottom: {layers: [10]}
  balance: {dwa: {window: 2}}
train: {optimizer: sgd}
YAML
model_file two_tower <<'YAML'
model:
  type: two_tower
  user: {features: [change, hour, recent, shown, town, user], layers: [12, 6]}
  item: {features: [bucket, formula, item, level, pair, price, tags], layers: [12, 6]}
YAML
model_file aitm <<'YAML'
model: {type: aitm, funnel: [click, like], towers: {layers: [12, 6]}}
YAML
model_file esmm <<'YAML'
model: {type: esmm, funnel: [click, like], towers: {layers: [7]}}
YAML
# It has its digest on processors without bf16 instructions.
model_file bf16 <<'YAML'
model: {type: share_bottom, bottom: {layers: [40, 19]}, towers: {layers: [8]}, cross: {layers: 1}}
train: {precision: bf16}
YAML

# trains_golden MODEL WHERE command...: the command, which ends with a program, gives the digest.
trains_golden() {
    local model=$1 where=$2
    shift 2
    rm -rf runs/golden
    run "$@" train -c "$model.yaml" --run-dir runs/golden
    same "$model has its digest $where" "$(digest runs/golden)" "${golden[$model]}"
}

# golden_everywhere WHERE command...: the same for all models in f32, and for the scores of mmoe.
golden_everywhere() {
    local model
    rm -rf cache
    for model in "${f32_models[@]}"; do
        trains_golden "$model" "$@"
        [ "$model" = mmoe ] || continue
        run "${@:2}" predict --ckpt runs/golden --set data.eval=golden.csv -o scores.csv
        same "mmoe has its scores $1" "$(sha256sum <scores.csv | cut -c 1-32)" "$golden_scores"
        rm -f scores.csv
    done
}

# What glibc must hide to select a lesser instruction set.
declare -A without=([avx2]=-AVX512F [plain]='-AVX512F,-AVX2,-FMA')

restricted() { # SET command...
    GLIBC_TUNABLES=glibc.cpu.hwcaps=${without[$1]} "${@:2}"
}

# find_lesser_sets: lists in lesser_sets those that this build can select on this processor.
find_lesser_sets() {
    lesser_sets=()
    [ "$(uname -m)" = x86_64 ] || return 0
    if ! grep -qw __x86_get_cpuid_feature_leaf "$MTPS"; then
        skip_cases "narrower vectors, which need a build for glibc 2.34"
        return
    fi
    if grep -qw avx2 /proc/cpuinfo; then lesser_sets+=(avx2); fi
    lesser_sets+=(plain)
}
