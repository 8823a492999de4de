# docs/init.md drafts from the reader's own files. tests/e2e/init/init.sh runs the trial trainings.
# shellcheck shell=bash
before() {
    own_data
    awk 'BEGIN { print "user_id,song_id"; for (i = 0; i < 2000; i++) print i % 101 "," i % 67 }' >plays.csv
    awk 'BEGIN { print "song_id,genre"; for (i = 0; i < 67; i++) print i ",g" i % 5 }' >songs.csv
    shorten init --quick
    shorten train --set train.max_steps=50
}
