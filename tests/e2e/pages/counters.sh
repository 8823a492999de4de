# docs/train/counters.md reads a log.
# shellcheck shell=bash
before() {
    log_and_users
}
