# docs/pretraining.md reads a log and a table of users with lists.
# shellcheck shell=bash
before() { log_and_users; }
