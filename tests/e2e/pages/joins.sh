# docs/train/joins.md reads a log, a table of users with lists, and folders of impressions and likes.
# shellcheck shell=bash
before() {
    log_and_users
    mkdir impressions likes
    head -n 1001 log.csv | cut -d, -f1,2,4,5 >impressions/1.csv
    awk -F, 'NR == 1 || $6 == 1' log.csv | cut -d, -f1,2,4 >likes/1.csv
    cut -d, -f1,2,4,5 log.csv >plain.csv # the city comes from the side table
    mv plain.csv log.csv
}
