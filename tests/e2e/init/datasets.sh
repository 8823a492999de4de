#!/usr/bin/env bash
# init reads every shipped log without being told its labels or roles, and warns of nothing.
. "${TOP:?}/tests/e2e/lib.sh"

init() { MTPS_VERBOSE=0 "$MTPS" init --data "$file" --quick --force -o draft.yaml; }
drafts() { # TASKS
    expect_exit 0 "${file##*/}" init
    same "  there is no warning" 0 "$(grep -c '^warning' "$err")"
    same "  no feature is doubted" 0 "$(grep -c unsure "$err")"
    check "  and little else" test "$(wc -l <"$err")" -le 8
    same "  its tasks" "$1" "$(sed -n '/^tasks:/,/^$/s/^  \([a-z_]*\):.*/\1/p' draft.yaml | sort | xargs)"
    check "  its roles" grep -q "'user_id' as the user.* 'video_id' as the item" "$err"
}

for file in "$TOP"/datasets/*/*.zst; do
    case ${file##*/} in
    user_* | video_*) ;; # These are side tables.
    census-income.*) expect_error 64 'candidates are: .*income' "a census has no clear label" init ;;
    events.*) drafts "click like long_view next" ;;
    *)
        drafts "is_click is_comment is_follow is_forward is_hate is_like is_profile_enter long_view"
        same "  the columns that are no features" "date play_time_ms profile_stay_time comment_stay_time is_rand" \
            "$(sed -n 's/^  #   \([a-z_]\+\) .*/\1/p' draft.yaml | xargs)"
        ;;
    esac
done
finish
