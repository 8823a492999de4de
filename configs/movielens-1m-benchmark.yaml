# MovieLens 1M by the rules of the Scenario-Wise Rec benchmark: one task (a rating above 3), a random split
# of 8:1:1, seven features and embeddings of 16 dimensions. It was tuned on the validation rows alone.
#
#   mtps train -c configs/movielens-1m-benchmark.yaml --set vars.dir=DIR
name: movielens-1m-benchmark
seed: 42
vars: {dir: samples/movielens-1m, tenth: "hash(user_id * 10000 + movie_id) % 10"}

data:
  format: csv
  train: {files: ["${dir}/ratings.csv.zst"], where: "${tenth} < 8"}
  valid: {files: ["${dir}/ratings.csv.zst"], where: "${tenth} == 8"}
  eval: {files: ["${dir}/ratings.csv.zst"], where: "${tenth} == 9"}
  shuffle_window: 1000000         # shuffles all rows, because the file is sorted by user
  joins:
    - {files: ["${dir}/users.dat.zst"], key: user_id, delimiter: "::",
       columns: [user_id, gender, age, occupation, zip_code]}
    - {files: ["${dir}/movies.dat.zst"], key: movie_id, delimiter: "::", encoding: latin1,
       columns: [movie_id, title, genres]}

features:
  - {names: [user_id, movie_id, gender, age, occupation, zip_code]}
  - {name: genre, expr: 'item(genres, "|", 0)'}

tables:
  default:
    dim: 16
    init: {normal: 0.02}
    l2: 1.2e-5
    optimizer: {adam: {lr: 0.01}}       # for attributes, which occur in many rows
  user_id: {optimizer: {adam: {lr: 0.12}}}
  movie_id: {optimizer: {adam: {lr: 0.12}}}
  zip_code: {l2: 1e-3}                  # most codes have one user, whose id says the same

tasks:
  like: {label: "rating > 3"}

model:
  type: deepfm
  members: 4                            # an ensemble; each member has its own embeddings
  bottom: {layers: [32]}
  wide: {optimizer: {adagrad: {lr: 0.05}}}

train:
  batch_size: 16384
  epochs: 16
  optimizer: {adam: {lr: 0.004, weight_decay: 0.3}}
  schedule: {decay: cosine}
