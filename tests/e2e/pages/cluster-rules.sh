# docs/spec/cluster-rules.md launches and times the reader's own job on this machine.
# shellcheck shell=bash
before() {
    own_data
    mv my.yaml job.yaml
}
