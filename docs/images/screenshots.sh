#!/usr/bin/env bash
# Makes report.png, calibration.png and compare.png in this folder: the pages of `mtps report` and `mtps compare` for
# the shipped KuaiRand data. It takes about a minute, and needs Debian's chromium-headless-shell.
#
#   docs/images/screenshots.sh          MTPS names the program (default: build/release/bin/mtps)
set -euo pipefail
images=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
top=$images/../..
mtps=$(realpath "${MTPS:-$top/build/release/bin/mtps}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
ln -s "$top/configs" "$top/datasets" .

shoot() { # PAGE NAME HEIGHT [WIDTH]
    chromium-headless-shell --no-sandbox --hide-scrollbars --window-size="${4:-1200},$3" --virtual-time-budget=2000 \
        --screenshot="$images/$2.png" "file://$work/$1" 2>/dev/null
}

job=(-q -c configs/kuairand-mmoe.yaml --set 'data.valid={where: "date == 20220503"}'
    --set 'train.eval_every=20 steps' --set 'log.every=5 steps')
"$mtps" train "${job[@]}" --run-dir runs/kuairand-mmoe >/dev/null
shoot runs/kuairand-mmoe/report.html report 1500

# The other pictures are the tutorial's, with the file that its page shows. The first has one section of the report.
awk '/^```/ { inside = /file=video.yaml/; next } inside' "$top/docs/start/tutorial.md" >video.yaml
"$mtps" train -q video.yaml >/dev/null
echo '<style>body :not(:has(#calibration), #calibration, #calibration *) { display: none }</style>' >>runs/video/report.html
shoot runs/video/report.html calibration 425 1000
"$mtps" compare -q video.yaml --vary model.type=lr,share_bottom,mmoe,cgc,ple --equal-params --seeds 5 --on valid \
    --output runs/types >/dev/null
shoot runs/types/compare.html compare 730
