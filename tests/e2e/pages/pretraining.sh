# docs/train/pretraining.md reads a log, and its users' lists.
# shellcheck shell=bash
before() { log_and_users; }
