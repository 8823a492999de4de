# docs/reference/synth.md, with a tenth of the rows.
# shellcheck shell=bash
before() { shrink '--rows 20000' '--rows 2000 --eval-rows 1000'; }
