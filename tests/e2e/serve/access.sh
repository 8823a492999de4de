#!/usr/bin/env bash
# Tokens and TLS of mtps serve, and what a server without tokens refuses.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
need python3
need openssl
try=(python3 -B "$TOP/tests/e2e/serve/access.py")
mkdir -p feed/1 && cp "$TOP/tests/fuzz/corpus/bundle/recommending" feed/1/model.mtps

expect_exit 0 "no server starts with a bad token file" "${try[@]}" bad_token_files
expect_exit 0 "a secret in place of a path is not printed, and no file is ignored" "${try[@]}" misused_options
expect_exit 0 "a token file that goes bad never opens the server" "${try[@]}" token_file_goes_bad
expect_exit 0 "a refused request leaves no list, and a token no trace" "${try[@]}" traces
expect_exit 0 "a page of another site needs a token, or --no-token" "${try[@]}" foreign_site
expect_exit 0 "the limit on open files is raised, and the threads count against it" "${try[@]}" open_files
if unshare -rn true 2>/dev/null; then
    expect_exit 0 "so does an address beyond loopback" unshare -rn "${try[@]}" exposure
fi
if [[ $("$MTPS" version) =~ GnuTLS\ +none ]]; then
    touch empty
    expect_error 64 'has no TLS' "a build without TLS says so" "$MTPS" serve feed --port 0 --tls-cert empty --tls-key empty
else
    expect_exit 0 "no server starts with a bad certificate" "${try[@]}" bad_certificates
    expect_exit 0 "a certificate ends with its issuer, and a metric says when" "${try[@]}" chains
    expect_exit 0 "TLS 1.2 takes no weak cipher" "${try[@]}" ciphers
    expect_exit 0 "replacing the token and the certificate fails no request" "${try[@]}" replace_under_load
    expect_exit 0 "a ticket resumes a session, until the certificate changes" "${try[@]}" tickets
    expect_exit 0 "stalled handshakes keep no thread busy, and are closed" "${try[@]}" stalled_handshakes
    expect_exit 0 "large bodies and refusals go through TLS" "${try[@]}" limits_with_tls
fi
finish
