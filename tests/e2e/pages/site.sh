#!/usr/bin/env bash
# The manual builds as a site (mkdocs.yml), and the build fails on each kind of broken link.
# shellcheck disable=SC2154,SC2016 # err, work: lib.sh; the backticks are Markdown's
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
need mkdocs
[[ $(mkdocs build --help) == *material* ]] || skip "mkdocs-material is not installed"
export PYTHONDONTWRITEBYTECODE=1

lacks() { # PATTERN FOLDER: no page matches. grep exits with 2 if it cannot read.
    local code=0
    grep -rE --include='*.html' -e "$1" "$2" || code=$?
    [ "$code" = 1 ]
}

expect_exit 0 "the site builds without a warning" mkdocs build --config-file "$TOP/mkdocs.yml" --site-dir "$work/site"
check "its search knows the guide" grep -q '"train/tuning.html#against-overfitting"' site/search/search_index.json
expect_exit 1 "but not the internals" grep -q '"location": *"internals/' site/search/search_index.json
for page in "$TOP"/docs/{internals,spec}/*.md; do
    name=${page##*/}
    [ "$name" = index.md ] || check "the index of its folder lists $name" grep -qF "]($name)" "${page%/*}/index.md"
done
check "a link that leaves docs/ leads to a page of the site" grep -q 'href="../tree/configs/kuairand-w2.yaml.html"' site/reference/configs.html
check "which shows the file" grep -q 'is_click' site/tree/configs/kuairand-w2.yaml.html
check "no block of code or table is shown as a paragraph" lacks '<p>(```|<code>sh |\| )' site
check "no page loads a script or a style from another host" lacks '<(script|link)[^>]*(src|href)="(https?:)?//' site

for config in "$TOP"/configs/*.yaml "$TOP"/configs/blocks/*.yaml; do
    check "docs/reference/configs.md lists ${config##*/}" test -f "site/tree/${config#"$TOP"/}.html"
done

# A manual of one page, with the real settings and hooks, is quick to build.
mkdir -p small/docs
cp "$TOP"/docs/{site_hooks.py,site.css} small/docs
sed '/^nav:/,$d' "$TOP/mkdocs.yml" >small/mkdocs.yml
echo 'nav: [index.md]' >>small/mkdocs.yml
printf '# Notes\n\n## There\n' >small/NOTES.md

build_with_link() { # CODE LINK
    printf '# Page\n\n[text](%s)\n' "$2" >small/docs/index.md
    expect_exit "$1" "a link to $2 gives exit code $1" mkdocs build --config-file small/mkdocs.yml
    [ "$1" = 0 ] || check "and is named" grep -qE "WARNING.*${2##*[/#]}" "$err"
}
build_with_link 0 ../NOTES.md#there
build_with_link 1 ../NOTES.md#absent
build_with_link 1 ../absent.yaml
build_with_link 1 absent.md
finish
