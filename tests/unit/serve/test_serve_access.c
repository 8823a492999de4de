/* serve/http/access: token files, foreign sites, and the token on every route. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/text/raw_text.h"
#include "serve/http/access/sites.h"
#include "serve/http/access/tokens.h"
#include "tests/unit/serve/serve_client.h"

#define OLD "the-old-token-of-a-test"
#define NEW "the-new-token-of-this-test"
#define HEADER(token) "Authorization: Bearer " token "\r\n"

enum { PATIENCE_S = 30 };

static struct bearer_tokens tokens;

static void only_whole_tokens_are_accepted(void **state UNUSED)
{
    const char *file = "\xEF\xBB\xBF" OLD "\r\n\r\n#a-comment-of-some-length\n\t" NEW " ";
    assert_int_equal(tokens_parse(raw_text_of(file), "f", &tokens, NULL), ST_OK);
    assert_int_equal(tokens.n, 2);
    assert_true(tokens_accept(&tokens, "Bearer " OLD));
    assert_true(tokens_accept(&tokens, "bearer   " NEW " "));
    assert_false(tokens_accept(&tokens, "Bearer " OLD "x"));
    assert_false(tokens_accept(&tokens, "Basic " OLD));
    assert_false(tokens_accept(&tokens, OLD));
    for (size_t i = 0; i < strlen("Bearer " OLD); i++) {
        char header[] = "Bearer " OLD;
        header[i] ^= 1;
        assert_false(tokens_accept(&tokens, header));
        header[i] = 0;
        assert_false(tokens_accept(&tokens, header));
    }
}

static void token_files_have_limits(void **state UNUSED)
{
    static char file[(TOKENS_MOST + 1) * (TOKENS_LONGEST + 1)];
    struct error err;
    memset(file, 'x', sizeof file);
    for (size_t n = 0; n <= TOKENS_LONGEST + 1; n++)
        assert_int_equal(tokens_parse((struct text){file, n}, "f", &tokens, &err) == ST_OK, n >= 16 && n <= 2048);
    for (size_t i = TOKENS_LONGEST; i < sizeof file; i += TOKENS_LONGEST + 1) file[i] = '\n';
    assert_int_equal(tokens_parse((struct text){file, sizeof file}, "f", &tokens, &err), ST_USAGE);
    assert_string_equal(err.text, "f:257: the file has more than 256 tokens");
}

static void foreign_sites_are_recognised(void **state UNUSED)
{
    assert_false(sites_is_exposed("127.0.1.1") || sites_is_exposed("::ffff:127.0.0.1"));
    assert_true(sites_is_exposed("0.0.0.0") && sites_is_exposed("::") && sites_is_exposed("fe80::1%1"));
    assert_false(sites_is_foreign("http://localhost:3000", "127.0.0.1:8080"));
    assert_false(sites_is_foreign("http://[::1]:8080", NULL));
    assert_false(sites_is_foreign("http://192.0.2.1:8080", "192.0.2.1:8080"));
    assert_true(sites_is_foreign("http://192.0.2.2:8080", "192.0.2.1:8080"));
    assert_true(sites_is_foreign("http://127.0.0.1.example", "127.0.0.1.example"));
    assert_true(sites_is_foreign("https://localhost.example", "localhost"));
    assert_true(sites_is_foreign("null", "localhost"));
}

/* Asks for model m in version 1. A body is promised but never sent, so a server that wants
 * to read it answers 100. */
static int status_of(const struct serve_host *h, const struct route *route, const char *headers)
{
    char path[128] = "", request[512], answer[sizeof "HTTP/1.1 200"] = "";
    size_t n = 0;
    for (const char *p = route->pattern; *p; p++, n++) {
        path[n] = *p;
        if (*p != '{') continue;
        path[n] = p[1] == 'm' ? 'm' : '1';
        p += strcspn(p, "}");
    }
    snprintf(request, sizeof request, "%s %s HTTP/1.1\r\nHost: h\r\n%s%s\r\n", route->method, path, headers,
             route->has_body ? "Content-Length: 9\r\nExpect: 100-continue\r\n" : "");
    const int fd = serve_connect(h);
    assert_true(serve_send(fd, request, strlen(request)));
    assert_int_equal(read(fd, answer, sizeof answer - 1), sizeof answer - 1);
    close(fd);
    return (int)strtol(answer + strlen("HTTP/1.1 "), NULL, 10);
}

static void check_route(const struct serve_host *h, const struct route *route)
{
    const bool is_public = !strcmp(route->pattern, "/") || raw_text_begins_with(route->pattern, "/v2/health/");
    const int refused = is_public ? 200 : 401;
    assert_int_equal(status_of(h, route, HEADER(NEW)), route->has_body ? 100 : 200);
    assert_int_equal(status_of(h, route, ""), refused);
    assert_int_equal(status_of(h, route, HEADER("")), refused);
    assert_int_equal(status_of(h, route, HEADER(NEW "x")), refused);
    assert_int_equal(status_of(h, route, HEADER(OLD)), refused);
    assert_int_equal(status_of(h, route, HEADER(OLD) HEADER(NEW)), refused);
    struct route other = *route;
    other.method = "HEAD";
    assert_int_equal(status_of(h, &other, ""), refused);
    other = *route;
    other.has_body = true;
    assert_int_equal(status_of(h, &other, ""), 401);
}

static void every_route_needs_a_valid_token(void **state UNUSED)
{
    const struct route unknown = {.method = "GET", .pattern = "/v2/health/live/../../../metrics"};
    struct serve_host h;
    char path[512];
    serve_host_open(&h);
    tmpdir_write(&h.dir, "tokens", OLD "\n" NEW "\n");
    h.secrets.tokens = tmpdir_path(&h.dir, "tokens", path, sizeof path);
    serve_host_start(&h);
    assert_int_equal(status_of(&h, &unknown, HEADER(OLD)), 404);
    tmpdir_write(&h.dir, "tokens", NEW "\n");
    server_look(h.server);
    const double began = serve_now();
    while (status_of(&h, &unknown, HEADER(OLD)) != 401) assert_true(serve_now() - began < PATIENCE_S);
    for (size_t i = 0; i < n_routes; i++) check_route(&h, &routes[i]);
    serve_host_close(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_whole_tokens_are_accepted),
        cmocka_unit_test(token_files_have_limits),
        cmocka_unit_test(foreign_sites_are_recognised),
        cmocka_unit_test(every_route_needs_a_valid_token),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
