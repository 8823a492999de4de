# An S3 server for end-to-end scripts; store.py describes it. Sourced after tests/e2e/lib.sh.
# shellcheck shell=bash disable=SC2154

# store_start: starts the store, or skips the rest of the script. Exports the variables that lead
# mtps to it, and sets STORE (the address of a fresh bucket) and STORE_LOG (the proxy's log).
store_start() {
    local why folder=$TMPDIR/store
    need python3 curl
    why=$(python3 "$TOP/tests/lib/store.py" missing)
    [ -z "$why" ] || skip "$why"
    unset "${!AWS_@}" "${!RCLONE_@}" "${!AZURE_@}" "${!GOOGLE_@}"
    mkdir "$folder"
    python3 "$TOP/tests/lib/store.py" serve "$folder" </dev/null &
    disown # it ends with this script
    until_true test -f "$folder/env"
    # shellcheck disable=SC1091
    . "$folder/env"
}

# store_set [delay=SECONDS] [fail=SHARE] [down=1|0]
store_set() {
    local IFS='&'
    curl -fsS "$AWS_ENDPOINT_URL/.set?$*"
}

# The functions below go around the proxy.
store_rclone() { "$MTPS_RCLONE" -q "${@/#s3:\/\//$store_remote}"; }
store_put() { store_rclone copyto --ignore-times --copy-links --transfers=8 "$1" "$2"; } # FILE-OR-FOLDER ADDRESS
store_get() { store_rclone copyto --ignore-times "$1" "$2"; }                            # ADDRESS PATH
store_cat() { store_rclone cat "$1"; }                                                   # ADDRESS
store_ls() { store_rclone lsf -R --files-only "$1" | sort; }                             # ADDRESS
store_rm() { store_rclone delete "$1"; }                                                 # OBJECT-OR-FOLDER
