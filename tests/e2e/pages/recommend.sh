# docs/serve/recommend.md: the file of lists has 20 items for each of its users.
# shellcheck shell=bash
before() { few_rows; }

after() {
    same "the columns" user_id,video_id,rank,click,like,next,feed "$(head -1 lists.csv)"
    same "the lines" 41 "$(wc -l <lists.csv)"
}
