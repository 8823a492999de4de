#!/usr/bin/env bash
# init --from-easyrec: configurations of EasyRec and TorchEasyRec as drafts that train.
. "${TOP:?}/tests/e2e/lib.sh"

has() { check "$1" grep -qE -e "$3" "$2.yaml"; }
awk 'BEGIN { for (i = 0; i < 600; i++) print (i * 7 % 10 < 4) "," (i * 7 % 30 < 4) "," i % 31 "," i % 17 "|" i % 5 "," i % 90 / 4 "," i % 13 }' >rows.csv

cat >deepfm.config <<'CONFIG'
train_input_path: "rows.csv"  # comments end a line
eval_input_path: "rows.csv"
train_config {
  optimizer_config: { adam_optimizer: { learning_rate: { constant_learning_rate { learning_rate: 0.003 } } } }
  num_steps: 100
}
data_config {
  separator: ","
  input_fields { input_name: "clk" input_type: INT32 }
  input_fields { input_name: "buy" input_type: INT32 }
  input_fields { input_name: "user" }
  input_fields { input_name: "tags" }
  input_fields { input_name: "price" input_type: DOUBLE }
  input_fields { input_name: "brand" }
  label_fields: "clk"
  batch_size: 32
  num_epochs: 2
}
feature_configs: { input_names: "user" feature_type: IdFeature embedding_dim: 8 hash_bucket_size: 100 }
feature_configs: { input_names: "tags" feature_type: TagFeature separator: "|" embedding_dim: 8 }
feature_configs: { input_names: "price" feature_type: RawFeature }
feature_configs: { input_names: ["user", "brand"] feature_name: "both" feature_type: ComboFeature embedding_dim: 8 }
model_config: {
  model_class: "DeepFM"
  deepfm { dnn { hidden_units: [32, 16] } }
}
CONFIG
expect_exit 0 "a DeepFM of EasyRec" "$MTPS" init --from-easyrec deepfm.config -o deepfm.yaml
has "is one" deepfm 'type: deepfm'
has "with its layers" deepfm 'bottom: \{layers: \[32, 16\]\}'
has "its dimension" deepfm 'name: user, dim: 8'
has "its separator, and the sum that its schema says" deepfm 'name: tags, split: "?\|"?, dim: 8'
has "its rate" deepfm '^  optimizer: \{adam: \{lr: 0.003\}\}'
has "for first-order weights, too" deepfm 'wide: \{optimizer: \{adam: \{lr: 0.003\}\}\}'
has "its epochs" deepfm 'epochs: 2$'
has "a combination is one id" deepfm 'name: both, expr: .*concat\(user, "?_"?, brand\).*, dim: 8'
expect_exit 0 "the draft trains" "$MTPS" train -q -c deepfm.yaml

{ echo clk,buy,user,tags,price,brand && cat rows.csv; } >named.csv
cat >mmoe.config <<'CONFIG'
train_input_path: "odps://project/tables/rows"
train_config {
  sparse_optimizer { adagrad_optimizer { lr: 0.01 } constant_learning_rate {} }
  dense_optimizer { adam_optimizer { lr: 0.002 } constant_learning_rate {} }
  num_epochs: 1
}
data_config { batch_size: 64 dataset_type: CsvDataset delimiter: "," with_header: true label_fields: "clk" label_fields: "buy" }
feature_configs { id_feature { feature_name: "user" expression: "user:user" num_buckets: 100 embedding_dim: 4 } }
feature_configs { raw_feature { feature_name: "cost" expression: "item:price" boundaries: [1.5, 3, 9] embedding_dim: 4 } }
model_config {
  feature_groups { group_name: "all" feature_names: "user" feature_names: "cost" group_type: DEEP }
  mmoe {
    expert_mlp { hidden_units: [16, 8] }
    num_expert: 3
    task_towers { tower_name: "ctr" label_name: "clk" mlp { hidden_units: [8] } }
    task_towers { tower_name: "cvr" label_name: "buy" mlp { hidden_units: [8] } }
  }
}
CONFIG
expect_error 64 'odps://project' "a table elsewhere" "$MTPS" init --from-easyrec mmoe.config
expect_exit 0 "an MMoE of TorchEasyRec, with files" "$MTPS" init --from-easyrec mmoe.config --data named.csv -o mmoe.yaml
has "has its experts" mmoe 'experts: \{count: 3, layers: \[16, 8\]\}'
has "its towers" mmoe 'towers: \{layers: \[8\]\}'
has "its tasks" mmoe '^  cvr: \{label: buy\}'
has "boundaries as they are" mmoe 'name: cost, expr: .*\(price >= 1.5\) \+ \(price >= 3\) \+ \(price >= 9\).*, dim: 4'
has "a rule for tables" mmoe 'optimizer: \{adagrad: \{lr: 0.01, initial_accumulator: 0, eps: 1e-8\}\}'
expect_exit 0 "and trains" "$MTPS" train -q -c mmoe.yaml

# ---- histories of several columns, a backbone of blocks, a wide part
awk 'BEGIN { print "clk,buy,item,kind,seen__item,seen__kind"; for (i = 0; i < 600; i++) { j = i % 17
    print (i * 7 % 10 < 4) "," (i * 7 % 30 < 4) "," j "," j % 4 "," (j + 1) "|" (j + 2) "," (j + 1) % 4 "|" (j + 2) % 4 } }' >seen.csv
cat >din.config <<'CONFIG'
train_input_path: "seen.csv"
train_config { dense_optimizer { adam_optimizer { lr: 0.002 } exponential_decay_learning_rate { decay_size: 50 decay_factor: 0.5 } } num_epochs: 1 }
data_config { batch_size: 64 dataset_type: CsvDataset delimiter: "," with_header: true label_fields: "clk" }
feature_configs { id_feature { feature_name: "item" expression: "item:item" num_buckets: 100 embedding_dim: 4 } }
feature_configs { id_feature { feature_name: "kind" expression: "item:kind" num_buckets: 100 embedding_dim: 4 } }
feature_configs { sequence_feature { sequence_name: "seen" sequence_length: 9 sequence_delim: "|"
  features { id_feature { feature_name: "item" expression: "item:item" num_buckets: 100 embedding_dim: 4 } }
  features { id_feature { feature_name: "kind" expression: "item:kind" num_buckets: 100 embedding_dim: 4 } } } }
model_config {
  feature_groups { group_name: "deep" feature_names: "item" feature_names: "kind" group_type: DEEP }
  feature_groups { group_name: "seq" feature_names: "item" feature_names: "seen__item" feature_names: "seen__kind" group_type: SEQUENCE }
  multi_tower_din { towers { input: 'deep' mlp { hidden_units: [16, 8] } } din_towers { input: 'seq' attn_mlp { hidden_units: [8] } } }
}
CONFIG
expect_exit 0 "a DIN of TorchEasyRec" "$MTPS" init --from-easyrec din.config -o din.yaml
has "weighs a history against the item" din 'name: seen__item, split: "?\|"?, max_len: 9, pool: \{attention: \{target: item, layers: \[8\]\}\}, table: item'
has "and its rates fall" din 'schedule: \{decay: \{step: \{every: 50, factor: 0.5\}\}\}'
expect_exit 0 "it trains" "$MTPS" train -q -c din.yaml

sed -e 's/label_fields: "clk"/label_fields: "clk" label_fields: "buy"/' -e '/^model_config/,$d' din.config >aitm.config
cat >>aitm.config <<'CONFIG'
model_config {
  model_name: "AITM"
  feature_groups { group_name: "all" feature_names: "item" feature_names: "kind" wide_deep: DEEP }
  backbone { blocks { name: "share_bottom" keras_layer { class_name: 'MLP' mlp { hidden_units: [32, 16] } } } }
  model_params {
    task_towers { tower_name: "ctr" label_name: "clk" dnn { hidden_units: 8 } }
    task_towers { tower_name: "cvr" label_name: "buy" dnn { hidden_units: 8 } }
  }
}
CONFIG
expect_exit 0 "an AITM of EasyRec's blocks" "$MTPS" init --from-easyrec aitm.config -o aitm.yaml
has "is one" aitm 'type: aitm'
check "whose blocks are not called lost" bash -c "! grep -qE 'not imported: .*(class_name|wide_deep)' '$err'"
has "with its shared network" aitm 'bottom: \{layers: \[32, 16\]\}'
expect_exit 0 "and trains, too" "$MTPS" train -q -c aitm.yaml

sed -e "s/backbone {/backbone { blocks { name: 'se' keras_layer { class_name: 'SENet' } }/" \
    -e 's/tower_name: "cvr"/& relation_tower_names: "ctr"/' -e 's/"AITM"/"DBMTL"/' \
    -e 's/^data_config {/& negative_sampler { num_sample: 9 } prefetch_size: 3/' aitm.config >lossy.config
expect_exit 0 "a model that mtps has only in part" "$MTPS" init --from-easyrec lossy.config -o lossy.yaml
for part in 'dbmtl .*connections between task towers' 'class_name: SENet' 'relation_tower_names: ctr' 'negative_sampler'; do
    check "the terminal names what is lost: $part" grep -qE "^warning: not imported: .*$part" "$err"
done
check "but no setting that leaves the model alone" bash -c "! grep -qE 'prefetch_size|num_buckets' '$err'"

# ---- what is beside the usual: every value is in the draft, taken over or named
awk 'BEGIN { print "clk,buy,user,tags,price,w"; for (i = 0; i < 600; i++) { j = i * 7 % 10; t = j < 4
    print t "," (i * 7 % 30 < 4) "," i % 31 ",t" i % 17 "\x1dt" (t ? 91 : 92 + i % 5) "," i % 90 / 4 "," 1 + i % 2 } }' >lists.csv
cat >lists.config <<'CONFIG'
train_input_path: "lists.csv"
eval_input_path: "lists.csv"
train_config {
  sparse_optimizer { adagrad_optimizer { lr: 0.1 } constant_learning_rate {} }
  dense_optimizer { adamw_optimizer { lr: 0.004 weight_decay: 0.01 } constant_learning_rate {} }
  num_epochs: 4
}
data_config { batch_size: 64 dataset_type: CsvDataset delimiter: "," with_header: true fg_mode: FG_DAG label_fields: "clk" label_fields: "buy" }
feature_configs { id_feature { feature_name: "user" expression: "user:user" value_dim: 1 num_buckets: 100 embedding_dim: 4 } }
feature_configs { id_feature { feature_name: "tags" expression: "item:tags" hash_bucket_size: 1000 embedding_dim: 4 } }
feature_configs { raw_feature { feature_name: "price" expression: "item:price" normalizer: "method=minmax,min=2,max=12" } }
feature_configs { raw_feature { feature_name: "log" expression: "item:price" normalizer: "method=expression,expr=sign(x)" } }
model_config {
  feature_groups { group_name: "all" feature_names: "user" feature_names: "tags" feature_names: "price" feature_names: "log" group_type: DEEP }
  mmoe {
    expert_mlp { hidden_units: [16, 8] }
    num_expert: 2
    task_towers { tower_name: "ctr" label_name: "clk" mlp { hidden_units: [8] } losses { binary_cross_entropy {} } }
    task_towers { tower_name: "cvr" label_name: "buy" mlp { hidden_units: [4] } weight: 0.25 sample_weight_name: "w" }
  }
}
CONFIG
expect_exit 0 "ids of TorchEasyRec without a separator" "$MTPS" init --from-easyrec lists.config -o lists.yaml
has "are lists, parted as its schema says" lists 'name: tags, split: "\\x1d", dim: 4'
has "but one id where it says so" lists 'name: user, dim: 4'
has "a range is the file's" lists 'name: price, expr: "\(price - 2\) / 10", kind: dense'
has "a task has its weight, its rows' and its tower" lists '^  cvr: \{label: buy, row_weight: "w", weight: 0.25, tower: \{layers: \[4\]\}\}'
has "the dense part its decay" lists '^  optimizer: \{adam: \{lr: 0.004, weight_decay: 0.01\}\}'
has "what has no counterpart is named" lists '^#   feature_configs.raw_feature.normalizer: method=expression'
has "with all its values" lists '^#   feature_configs.id_feature.hash_bucket_size: 1000 '
expect_exit 0 "the draft trains" "$MTPS" train -q -c lists.yaml --run-dir runs/lists
expect_exit 0 "its rows are scored" "$MTPS" predict --ckpt runs/lists --data lists.csv --keep clk -o lists.scores
check "by the tag in the midst of a list" awk -F, 'NR > 1 { n[$1]++; s[$1] += $2 } END { exit !(s[1] / n[1] > s[0] / n[0] + 0.5) }' lists.scores

sed 's/embedding_dim: 4 } }$/embedding_dim: 4 weighted: true } }/' lists.config >weighted.config
expect_exit 0 "ids with weights" "$MTPS" init --from-easyrec weighted.config -o weighted.yaml
has "which a colon parts" weighted 'name: tags, split: "\\x1d", weight_split: ":", dim: 4'

usual='optimizer_config { adam_optimizer {} }'
# easyrec NAME MODEL [OPTIMISERS]: a configuration of EasyRec for seen.csv
easyrec() {
    cat >"$1.config" <<CONFIG
train_input_path: "seen.csv"
train_config { ${3:-$usual} num_steps: 20 }
data_config { separator: "," with_header: true label_fields: "clk" sample_weight: "kind" batch_size: 32 num_epochs: 1
  input_fields { input_name: "clk" } input_fields { input_name: "buy" } input_fields { input_name: "item" } input_fields { input_name: "kind" }
  input_fields { input_name: "seen__item" } input_fields { input_name: "seen__kind" } }
feature_configs { input_names: "kind" feature_type: IdFeature embedding_dim: 8 }
feature_configs { input_names: "item" feature_type: IdFeature embedding_dim: 8 embedding_name: "item" }
feature_configs { input_names: "buy" feature_type: IdFeature embedding_dim: 8 }
feature_configs { input_names: "seen__item" feature_type: SequenceFeature embedding_dim: 8 embedding_name: "item" }
model_config { $2 embedding_regularization: 1e-5 }
CONFIG
    expect_exit 0 "EasyRec's $1" "$MTPS" init --from-easyrec "$1.config" -o "$1.yaml"
    expect_exit 0 "trains" "$MTPS" train -q -c "$1.yaml" --run-dir "runs/$1"
    has "with its weights of rows" "$1" 'row_weight: kind'
    has "and its penalty" "$1" '^  default: \{.*, l2: 1e-5\}'
}
easyrec MultiTowerDIN 'model_class: "MultiTowerDIN" feature_groups { group_name: "deep" feature_names: "kind" }
  seq_att_groups { group_name: "din" seq_att_map { key: "item" hist_seq: "seen__item" } }
  multi_tower { towers { input: "deep" dnn { hidden_units: [16] } } din_towers { input: "din" dnn { hidden_units: [12, 1] } } final_dnn { hidden_units: [8] } l2_regularization: 1e-6 }'
has "the key of a history is a feature" MultiTowerDIN 'name: item, table: item, dim: 8'
has "its network is the file's" MultiTowerDIN 'attention: \{target: item, layers: \[12\]\}'
has "a penalty without a counterpart is named" MultiTowerDIN '^#   model_config.multi_tower.l2_regularization: 1e-6 '
easyrec DSSM 'model_class: "DSSM" feature_groups { group_name: "user" feature_names: ["seen__item", "kind"] } feature_groups { group_name: "item" feature_names: "item" }
  dssm { user_tower { id: "kind" dnn { hidden_units: [16, 8] } } item_tower { id: "item" dnn { hidden_units: [12, 8] } } }'
has "has two towers" DSSM 'type: two_tower'
has "one of the user" DSSM 'user: \{features: \[kind, seen__item\], layers: \[16, 8\]\}'
has "one of the item" DSSM 'item: \{features: \[item\], layers: \[12, 8\]\}'
has "features of no group are named" DSSM '^#   feature buy +no feature group of the model uses it'

# Histories of TorchEasyRec are weighed against an id of their group, and pooled without one.
sed -e '/^model_config/,$d' -e 's/^data_config {/data_config { fg_encoded: false/' din.config >dssm.config
cat >>dssm.config <<'CONFIG'
feature_configs { id_feature { feature_name: "buy" expression: "user:buy" embedding_dim: 4 } }
model_config {
  feature_groups { group_name: "u" feature_names: "buy" group_type: DEEP
    sequence_groups { group_name: "seen" feature_names: "seen__item" feature_names: "seen__kind" }
    sequence_encoders { pooling_encoder { input: "seen" pooling_type: "mean" } } }
  feature_groups { group_name: "i" feature_names: "item" feature_names: "kind" group_type: DEEP }
  dssm { user_tower { input: "u" mlp { hidden_units: [16] } } item_tower { input: "i" mlp { hidden_units: [12] } } output_dim: 8 }
}
CONFIG
expect_exit 0 "a DSSM of TorchEasyRec" "$MTPS" init --from-easyrec dssm.config -o dssm.yaml
has "has histories on the user's side" dssm 'user: \{features: \[seen__item, seen__kind, buy\], layers: \[16, 8\]\}'
has "which are pooled" dssm 'name: seen__item, split: "?\|"?, max_len: 9, pool: mean, dim: 4'
has "ids are parted as in raw data" dssm 'name: buy, split: "\\x1d"'
expect_exit 0 "and trains" "$MTPS" train -q -c dssm.yaml --run-dir runs/dssm

# Optimisers of their own for the wide part, embeddings and layers; a rate that rises first.
rate='learning_rate { exponential_decay_learning_rate { initial_learning_rate'
easyrec WideAndDeep 'feature_groups { group_name: "wide" feature_names: "item" wide_deep: WIDE } feature_groups { group_name: "deep" feature_names: ["item", "kind"] wide_deep: DEEP }
  wide_and_deep { dnn { hidden_units: [16] } }' "optimizer_config { ftrl_optimizer { $rate: 0.3 } } l2_reg: 0.01 } }
  optimizer_config { adagrad_optimizer { $rate: 0.2 } } } }
  optimizer_config { momentum_optimizer { $rate: 0.1 decay_steps: 50 burnin_steps: 5 burnin_learning_rate: 0.01 } } } }"
has "the first is for the wide part" WideAndDeep 'wide: \{features: \[item\], only: \[\], optimizer: \{ftrl: \{lr: 0.3, l2: 0.02, beta: 0.316228\}\}\}'
has "the second for embeddings" WideAndDeep 'optimizer: \{adagrad: \{lr: 0.2, initial_accumulator: 0.1\}\}, l2: 1e-5'
has "one that is not there has a substitute, which is named" WideAndDeep '^#   train_config momentum_optimizer +this optimizer is not supported; the draft uses adam'
has "rates rise, and fall by the schema's factor" WideAndDeep 'schedule: \{decay: \{step: \{every: 50, factor: 0.95\}\}, warmup_steps: 5\}'

# ---- EasyRec's defaults and shorthands
awk 'BEGIN { for (i = 0; i < 200; i++) print (i % 3 == 0) "," i % 2 "," i % 7 "," i % 5 "," i % 3 "," i % 11 ",0.5|" i % 4 ",1.5|2.5" }' | split -l 100 - part-
cat >short.config <<'CONFIG'
train_input_path: "part-aa,part-ab"
train_config {
  optimizer_config { adam_optimizer { learning_rate { exponential_decay_learning_rate {
    initial_learning_rate: 0.001 decay_steps: 1000 decay_factor: 0.5 min_learning_rate: 0.00001 burnin_steps: 10 } } } }
  num_steps: 2000000
}
data_config {
  auto_expand_input_fields: true input_type: CSVInput label_fields: ["clk", "buy"]
  input_fields { input_name: "clk" } input_fields { input_name: "buy" } input_fields { input_name: "F[1-3]" }
  input_fields { input_name: "age" } input_fields { input_name: "vec" } input_fields { input_name: "prices" }
}
feature_config {
  features { input_names: "F1" shared_names: "F[2-3]" embedding_dim: 4 }
  features { input_names: "age" feature_type: RawFeature min_val: 2 max_val: 10 num_buckets: 4 embedding_dim: 4 }
  features { input_names: "age" feature_name: "years" feature_type: RawFeature min_val: 2 max_val: 10 }
  features { input_names: "vec" feature_type: RawFeature raw_input_dim: 2 }
  features { input_names: "prices" feature_type: SequenceFeature sub_feature_type: RawFeature }
}
model_config {
  feature_groups { group_name: "all" feature_names: ["F[1-3]", "age", "years", "vec", "prices"] }
  multi_tower { towers { input: "all" dnn { hidden_units: [8] } } }
}
CONFIG
expect_exit 0 "a configuration with ranges" "$MTPS" init --from-easyrec short.config -o short.yaml
same "has a feature for each shared name" "$(grep -oE 'name: F., dim: 4' short.yaml | tr -dc 0-9)" 142434
has "counts may exceed a million" short 'max_steps: 2000000$'
has "a batch has 32 examples by default" short 'batch_size: 32$'
has "the rate has its floor, and a burn-in without a rate is no warm-up" short 'step: \{every: 1000, factor: 0.5, floor: 0.01\}\}\}$'
has "a missing number is 0 before it is scaled" short 'name: years, .*default: -0.25, transform: \[\]\}'
has "a vector is a feature" short 'name: vec, kind: dense, width: 2\}'
has "a sequence of numbers is not read as ids" short '^#   feature prices +numeric sequence'
has "only the first label is a task" short '^#   data_config.label_fields: buy '
has "batch normalization is named although the file relies on its default" short '^#   use_bn: true'
run "$MTPS" data head -n 11 short.yaml
same "buckets have equal width" "$(awk '$1 == "age" { printf "%s ", $3 }' "$out" | tr -d '[]"')" "-1 -1 0 0 1 1 2 2 3 3 3 "
expect_exit 0 "steps end the training, not epochs" "$MTPS" train -q short.yaml --set train.max_steps=20 --run-dir runs/short
sed 's/burnin_steps: 10/staircase: false/; s/decay_steps: 1000 decay_factor: 0.5/decay_steps: 2 decay_factor: 0.25/' short.config >smooth.config
run "$MTPS" init --from-easyrec smooth.config -o smooth.yaml
has "a smooth decay falls in every step" smooth 'step: \{every: 1, factor: 0.5, floor: 0.01\}'
sed 's/exponential_decay/cosine_decay/; s/initial_learning_rate.*burnin_steps: 10/learning_rate_base: 0.01 total_steps: 2000000/' short.config >cosine.config
run "$MTPS" init --from-easyrec cosine.config -o cosine.yaml
has "a cosine has the schema's warm-up" cosine 'decay: \{cosine: \{\}\}, warmup_steps: 10000\}'
sed 's/weight: 0.25 sample/task_space_indicator_label: "clk" out_task_space_weight: 0 sample/' lists.config >space.config
run "$MTPS" init --from-easyrec space.config -o space.yaml
has "a task's space weighs its examples" space 'row_weight: "w \* if\(clk > 0, 1, 0\)"'

sed 's/item:tags/item:label_list/' lists.config >lacking.config
expect_error 64 'label_list' "a column that the data lack" "$MTPS" init --from-easyrec lacking.config -o lacking.yaml
check "leaves no draft" test ! -e lacking.yaml
sed 's/lr: 0.1 /lr: 1e9 /' lists.config >rate.config
expect_error 64 'rate.config: .*lr: 1e9 is out of range' "a value that no option allows" "$MTPS" init --from-easyrec rate.config

printf 'model_config { deepfm { dnn { hidden_units: [8' >cut.config
expect_error 64 'cut.config:1: expected a value, but the file ends' "a file that ends too early" "$MTPS" init --from-easyrec cut.config
echo 'version: 1' >other.config
expect_error 64 'data_config' "another file" "$MTPS" init --from-easyrec other.config
finish
