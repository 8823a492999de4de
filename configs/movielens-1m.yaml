# Like (4 or 5 stars), love (5 stars) and the rating itself on MovieLens-1M: one model
# predicts two probabilities and a number. Users and movies are side tables with the
# delimiter "::" and no header line.
#
# The model borrows from matrix factorisation: products of user and movie embeddings
# (deepfm), l2 on these embeddings, and high learning rates that decay to 0. It was tuned on
# a held-out twentieth of the training rows; this file trains on all of them.
#
#   mtps train -c configs/movielens-1m.yaml --set vars.dir=DIR
name: movielens-1m
seed: 42
vars: {dir: samples/movielens-1m}

data:
  format: csv
  # These ratings have no timestamp, so the test set is a tenth chosen by a hash of user and
  # movie.
  train: {files: ["${dir}/ratings.csv.zst"], where: "(user_id * 1000003 + movie_id * 7919) % 10 != 9"}
  eval: {files: ["${dir}/ratings.csv.zst"], where: "(user_id * 1000003 + movie_id * 7919) % 10 == 9"}
  shuffle_window: 1000000         # shuffles all rows, because the file is sorted by user
  joins:
    - {files: ["${dir}/users.dat.zst"], key: user_id, delimiter: "::",
       columns: [user_id, gender, age, occupation, zip_code]}
    - {files: ["${dir}/movies.dat.zst"], key: movie_id, delimiter: "::", encoding: latin1,
       columns: [movie_id, title, genres]}
  group: user_id

features:
  # Age is one of seven codes, occupation one of 21.
  - {names: [user_id, movie_id, gender, age, occupation]}
  - {name: genres, split: "|", pool: mean}
  # The year comes from the title, as in "Toy Story (1995)".
  - {name: year, expr: "substr(title, -5, 4)"}

tables:
  default:
    dim: 32
    init: {normal: 0.02}
    l2: 6.5e-5
    optimizer: {adam: {lr: 0.01}}       # for attributes, which occur in many rows
  user_id: {optimizer: {adam: {lr: 0.12}}}
  movie_id: {optimizer: {adam: {lr: 0.12}}}

tasks:
  like: {label: "rating >= 4", weight: 1.5}
  love: {label: "rating == 5"}
  rating: {label: rating, loss: mse}    # mae and rmse, in stars

model:
  type: deepfm
  bottom: {layers: [32]}
  wide: {optimizer: {adagrad: {lr: 0.05}}}
  # Includes sizes for other types: --set model.type=cgc --run-dir runs/cgc
  experts: {count: 6, own: 1, shared: 3, levels: 2, layers: [64]}
  gates: {layers: []}
  towers: {layers: [32]}

train:
  batch_size: 16384
  epochs: 16
  optimizer: {adam: {lr: 0.004, weight_decay: 0.3}}
  schedule: {decay: cosine}

checkpoint: {every: [10 min], keep: 3}
