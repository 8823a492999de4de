# docs/train/tables.md extends the reader's own configuration.
# shellcheck shell=bash
before() { own_data; }
