# docs/joins.md reads a log and a table of users with lists.
# shellcheck shell=bash
before() {
    log_and_users
    cut -d, -f1,2,4,5 log.csv >plain.csv # the city comes from the side table
    mv plain.csv log.csv
}
