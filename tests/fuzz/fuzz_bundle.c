/* Bundles: a file is refused in one line, or its model scores rows. Checksums are mended
 * first, since no fuzzer guesses them: what is behind them is what is tested. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "serve/infer/bundle.h"
#include "serve/infer/bundle_layout.h"
#include "serve/infer/include/mtps.h"
#include "tests/fuzz/fuzz.h"

enum { INPUTS = 64, TASKS = 64, FEATURES = 64 };

/* The checksum of each `["name", "type", rows, cols, "checksum"]` whose section lies in the
 * file, then the id, and then the header's checksum. */
static void mend(uint8_t *data, size_t n)
{
    struct bundle_prefix p;
    if (n < BUNDLE_PREFIX) return;
    memcpy(&p, data, sizeof p);
    if (p.header_bytes > n - BUNDLE_PREFIX) return;
    char *at = (char *)data + BUNDLE_PREFIX, *end = at + p.header_bytes;
    uint64_t offset = bundle_align(BUNDLE_PREFIX + p.header_bytes);
    char *list = memmem(at, (size_t)(end - at), "\"sections\"", 10);
    for (at = list; at && at < end; at++) {
        char name[256], type[8], sum[17], line[512] = "", mended[17];
        unsigned long long rows, cols;
        int sum_at = 0;
        snprintf(line, sizeof line, "%.*s", (int)(end - at < 500 ? end - at : 500), at);
        if (*at != '[' || sscanf(line, "[\"%255[^\"]\", \"%7[^\"]\", %llu, %llu, \"%n%16[0-9a-f]\"]", name, type,
                                 &rows, &cols, &sum_at, sum) != 5)
            continue;
        size_t size = strstr(type, "64") ? 8 : strstr(type, "32") ? 4 : strstr(type, "16") ? 2 : 1;
        uint64_t bytes = rows * (cols ? cols : 1) * size;
        if (rows > n || cols > n || bytes > n || offset > n - bytes) break;
        snprintf(mended, sizeof mended, "%016" PRIx64, hash_bytes(data + offset, bytes, 0));
        if (strlen(sum) == 16) memcpy(at + sum_at, mended, 16);
        offset = bundle_align(offset + bytes);
    }
    char id[BUNDLE_ID];
    if (bundle_header_id((const char *)data + BUNDLE_PREFIX, p.header_bytes, id))
        memcpy(data + BUNDLE_PREFIX + sizeof BUNDLE_HEAD - 1, id, BUNDLE_ID - 1);
    p.file_bytes = n;
    p.header_checksum = hash_bytes(data + BUNDLE_PREFIX, p.header_bytes, 0);
    memcpy(data, &p, sizeof p);
}

/* Rows and events at these times meet the states of the seed `counters`. */
static void score_with_events(struct mtps_model *m, struct mtps_scorer *s)
{
    enum { N_EVENTS = 3, FIRST_TIME = 1700000100, PAUSE = 150 };
    struct mtps_value events[N_EVENTS * INPUTS], row[INPUTS];
    struct mtps_error err;
    float scores[TASKS];
    size_t n = mtps_n_event_inputs(m);
    if (n > INPUTS) return;
    for (size_t i = 0; i < N_EVENTS * n; i++) {
        bool is_time = !strcmp(mtps_event_input(m, i % n)->name, "t");
        events[i] = mtps_integer(is_time ? FIRST_TIME + PAUSE * (int64_t)(i / n) : 1);
    }
    for (int64_t e = 0; e <= N_EVENTS; e++) {
        for (size_t i = 0; i < mtps_n_inputs(m); i++)
            row[i] = mtps_integer(mtps_is_time_input(m, i) ? FIRST_TIME + PAUSE * e : 1);
        (void)mtps_scorer_set_events(s, events, (size_t)e, &err);
        (void)mtps_score(s, row, 1, scores, &err);
    }
}

/* The first input is the candidates', and the others are the user's. */
static void rank(struct mtps_scorer *s, struct mtps_value *row)
{
    const size_t input = 0;
    const struct mtps_value candidate = row[input];
    const struct mtps_request request = {row, &input, 1, &candidate, 1, NULL};
    size_t order;
    row[input] = mtps_text(NULL);
    mtps_scorer_set_cache(s, 4096);
    (void)mtps_rank(s, &request, 0, 1, &order, NULL, NULL);
}

/* The columns are those of the seed `recommending`. */
static void recommend(struct mtps_model *m, struct mtps_scorer *s)
{
    struct mtps_value user[INPUTS] = {0};
    const struct mtps_limit limit = {"author", 1};
    const struct mtps_query query = {.user = user, .top_k = 6, .filter = "length < 14", .limits = &limit, .n_limits = 1};
    struct mtps_recommendations list;
    (void)mtps_recommend(s, &(struct mtps_query){.top_k = 3}, &list, NULL);
    if (mtps_find_user_input(m) >= 0) user[mtps_find_user_input(m)] = mtps_integer(1);
    (void)mtps_recommend(s, &query, &list, NULL);

    struct mtps_value item[INPUTS] = {0};
    const struct mtps_exploration how = {.temperature = 1, .new_share = 0.5};
    struct mtps_page page;
    mtps_last_page(s, &page);
    ptrdiff_t id = mtps_find_item_input(m);
    if (id >= 0 && id < INPUTS) item[id] = mtps_integer(3);
    (void)mtps_similar(s, &(struct mtps_related){item, 1, 1}, &query, &(struct mtps_page_options){page.next, &how}, &list, NULL);
}

static void score(struct mtps_model *m)
{
    static const char *const texts[] = {"1", "", "7 8 9 10", "green", "nan", "21.5"};
    struct mtps_value row[INPUTS];
    struct mtps_scorer *s;
    struct mtps_error err;
    struct mtps_shown shown[FEATURES];
    float scores[TASKS];
    size_t n = mtps_n_inputs(m);
    if (n > INPUTS || mtps_n_tasks(m) > TASKS || mtps_n_features(m) > FEATURES) return;
    if (mtps_scorer_create(m, &s, &err) != MTPS_OK) return;
    for (size_t r = 0; r < 6; r++) {
        for (size_t i = 0; i < n; i++)
            row[i] = r == 5 ? mtps_integer((int64_t)i) : mtps_text(texts[(i + r) % 6]);
        (void)mtps_score(s, row, 1, scores, &err);
    }
    score_with_events(m, s);
    for (size_t i = 0; i < n; i++) row[i] = mtps_is_time_input(m, i) ? mtps_text(NULL) : mtps_integer(1);
    (void)mtps_show_features(s, row, shown, &err);
    if (n) rank(s, row);
    recommend(m, s);
    mtps_scorer_destroy(s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    uint8_t *copy = malloc(n + !n);
    struct mtps_model *m;
    struct mtps_error err;
    FUZZ_CHECK(copy != NULL);
    if (n) memcpy(copy, data, n);
    mend(copy, n);
    static const unsigned flags[] = {0, MTPS_SKIP_BIG_CHECKS, MTPS_MMAP};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (mtps_open(fuzz_file(copy, n), flags[i], &m, &err) == MTPS_OK) {
            score(m);
            mtps_close(m);
        } else {
            FUZZ_CHECK(!strchr(err.text, '\n'));
        }
    }
    free(copy);
    return 0;
}
