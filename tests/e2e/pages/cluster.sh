# docs/train/cluster.md plans and launches the reader's own job on this machine.
# shellcheck shell=bash
before() {
    own_data
    mv my.yaml job.yaml
}
