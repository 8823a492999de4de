#!/usr/bin/env bash
# The page of mtps compare. With the argument `browser`, a headless browser renders it wide and
# narrow: the plots are there, coloured, inside their boxes and legible.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
long='day > 0 and user != "<b>bold</b> & a text that is too long for a label"'
cells=(--vary model.type=share_bottom,mmoe,ple --vary "data.eval.where=day > 0,$long" --seeds 2
    --set 'metrics.top_k=[1, 5]' --set 'data.valid={fraction: 0.2}' --set train.epochs=2 --set 'train.eval_every=8 steps' --on eval,train -o runs/page)
expect_exit 0 "a comparison of six cells" "$MTPS" compare -c small.yaml "${cells[@]}" --json
same "(six)" 6 "$(grep -o '"label"' "$out" | wc -l | tr -d ' ')"
check "writes a whole page" grep -q '</html>' runs/page/compare.html

[ "${1:-}" = browser ] || finish
. "$TOP/tests/lib/browser.sh"
{
    sed '/<\/body>/d' runs/page/compare.html
    printf '<script>\n%s\n</script></body></html>\n' "$(cat "$TOP/tests/e2e/compare/compare_page.js")"
} >page.html

for width in 1280 1200 420; do
    browse "file://$work/page.html" --window-size="$width,900"
    check "no script of the page fails" bash -c '! grep -qi "uncaught" "$1"' _ "$err"
    page_verdicts "$width"
done

# Pictures as a document shows them: read as XML, which forgives nothing.
for picture in compare.svg:720 curves.svg:880; do
    echo "<html><body><img src=\"runs/page/${picture%:*}\" onload=\"this.alt = this.naturalWidth\"></body></html>" >picture.html
    browse "file://$work/picture.html"
    check "${picture%:*} is a picture of its own" grep -q "alt=\"${picture#*:}\"" "$out"
done
finish
