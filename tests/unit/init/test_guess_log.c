/* What init finds out about logs of events. The logs come from a simulated shop, whose events are
 * written with any names and in any order of columns. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/log/event_table.h"
#include "common/base/hash.h"
#include "tests/unit/init/guess_sample.h"

/* ---- the shop ---- */

enum { VISITS = 1200, USERS = 300, ITEMS = 2000, MOST_EVENTS = 12000, HOUR = 3600 };
enum { START = 1700000000, VISIT_GAP = 300 };
enum kind { VIEW, CART, BUY, REMOVE };

struct event {
    int visit, user, item, time;
    int step, steps; /* in the visit */
    int nth_visit;   /* of the user */
    enum kind kind;
};

struct habits {
    bool only_views;
    int again;      /* the percentage of views that return to the visit's first item */
    int at_once;    /* the percentage of views that are purchases of an item never seen */
    int item_hours; /* for which an item is on offer; 0: for ever */
};

static struct event events[MOST_EVENTS];
static size_t n_events;
static uint64_t draws;

static int draw(int n)
{
    return (int)(hash_mix(++draws) % (uint64_t)n);
}

static void add(struct event *e, enum kind kind)
{
    assert_true(n_events < MOST_EVENTS);
    e->kind = kind;
    e->time += 5 + draw(90);
    events[n_events++] = *e;
    e->step++;
}

static int choose_item(const struct habits *h, int time)
{
    if (!h->item_hours) return draw(1 + draw(ITEMS));
    return 4 * ((time - START) / HOUR + draw(h->item_hours)) + draw(4);
}

static void add_visit(const struct habits *h, struct event e)
{
    size_t first = n_events;
    for (int views = 2 + draw(6); views > 0; views--) {
        bool returns = e.step && draw(100) < h->again;
        e.item = returns ? events[first].item : choose_item(h, e.time);
        bool buys = h->at_once && draw(100) < h->at_once;
        add(&e, buys ? BUY : VIEW);
        if (buys) continue;
        if (h->only_views || draw(4)) continue;
        add(&e, CART);
        int end = draw(10);
        if (end < 5) add(&e, end < 4 ? BUY : REMOVE);
    }
    for (size_t i = first; i < n_events; i++) events[i].steps = e.step;
}

/* The events are in the order of their visits, which overlap in time. */
static void simulate(struct habits h)
{
    int visits[USERS] = {0};
    n_events = draws = 0;
    for (int visit = 0; visit < VISITS; visit++) {
        int user = draw(USERS);
        add_visit(&h,
                  (struct event){
                      .visit = visit, .user = user, .nth_visit = ++visits[user], .time = START + visit * VISIT_GAP});
    }
}

static bool visit_has_purchase(const struct event *e)
{
    const struct event *first = e - e->step;
    for (int i = 0; i < e->steps; i++)
        if (first[i].kind == BUY) return true;
    return false;
}

static int number_in(const struct event *e, char column)
{
    switch (column) {
    case 'u':
        return e->user;
    case 'i':
        return e->item;
    case 's':
        return e->visit;
    case 't':
        return e->time;
    case 'b':
        return START + e->visit * VISIT_GAP; /* the beginning of the visit */
    case 'j':
        return START - e->user * HOUR; /* when the user joined */
    case 'p':
        return e->step;
    case 'f':
        return e->steps - e->step; /* from the end */
    case 'z':
        return e->steps;
    case 'n':
        return e->nth_visit;
    case 'k':
        return (int[]){3, 1, 2, 2}[e->kind]; /* the kind, in no order */
    case 'd':
        return e->visit % 2; /* the device */
    case 'c':
        return e->item % 40; /* the category */
    case 'r':
        return 1 + draw(5); /* the referrer */
    case 'y':
        return draw(3) == 0; /* a label */
    case 'g':
        return visit_has_purchase(e);
    default:
        fail();
        return 0;
    }
}

static int print_cell(char *out, const struct event *e, char column)
{
    static const char *const words[] = {"view", "Add to cart", "purchase", "remove_from_cart"};
    int clock = e->time - START;
    if (column == 'e') return sprintf(out, "%s", words[e->kind]);
    if (column == 'v') return sprintf(out, "%s", e->kind == BUY ? "buy" : "view");
    if (column == 'w') return sprintf(out, "%s", draw(2) ? "warm" : "cold");
    if (column == 'M') return sprintf(out, "%d000", e->time);
    if (column == 'U') return sprintf(out, "%d000000", e->time);
    if (column == 'T')
        return sprintf(out, "2024-03-%02d %02d:%02d:%02d", 1 + clock / 86400, clock / HOUR % 24, clock / 60 % 60,
                       clock % 60);
    return sprintf(out, "%d", number_in(e, column));
}

/* Writes the log, with a column for each letter. */
static void write_log(struct guess_sample *f, const char *header, const char *columns)
{
    guess_line(f, "%s", header);
    for (size_t i = 0; i < n_events; i++) {
        char line[256], *at = line;
        for (const char *c = columns; *c; c++) {
            if (c > columns) *at++ = ',';
            at += print_cell(at, &events[i], *c);
        }
        guess_line(f, "%s", line);
    }
    f->q.may_retrieve = true;
}

static const struct guess_retrieval *understand(struct guess_sample *f, const char *header, const char *columns)
{
    write_log(f, header, columns);
    guess_good(f, "");
    assert_non_null(f->g->retrieval);
    return f->g->retrieval;
}

static void is_refused(struct guess_sample *f, const char *header, const char *columns, const char *words)
{
    write_log(f, header, columns);
    assert_int_equal(guess_made(f, ""), ST_USAGE);
    if (!strstr(f->err.text, words)) fail_msg("%s", f->err.text);
}

/* "user item session time event", with - for an open role. */
static const char *roles(const struct guess_retrieval *r)
{
    static char text[256];
    const struct guess_role *all[] = {&r->user, &r->item, &r->session, &r->time, &r->event};
    char *at = text;
    for (size_t i = 0; i < 5; i++) at += sprintf(at, "%s%s", i ? " " : "", all[i]->column ? all[i]->column->name : "-");
    return text;
}

static const char *names(struct guess_columns list)
{
    static char text[256];
    char *at = text;
    *at = '\0';
    for (size_t i = 0; i < list.n; i++) at += sprintf(at, "%s%s", i ? " " : "", list.v[i]->name);
    return text;
}

/* ---- roles ---- */

static void names_are_known_in_any_style(void **state)
{
    static const struct {
        const char *name;
        enum column_role role;
        bool fits;
    } cases[] = {{"visitorId", ROLE_USER, true},
                 {"CUSTOMER_NO", ROLE_USER, true},
                 {"Customer ID", ROLE_USER, true},
                 {"user_city_id", ROLE_USER, false},
                 {"user_session", ROLE_USER, false},
                 {"user_session", ROLE_SESSION, true},
                 {"session_size", ROLE_SESSION, false},
                 {"InvoiceNo", ROLE_SESSION, true},
                 {"click_article_id", ROLE_ITEM, true},
                 {"productID", ROLE_ITEM, true},
                 {"sku", ROLE_ITEM, true},
                 {"last_item_id", ROLE_ITEM, false},
                 {"item_category", ROLE_ITEM, false},
                 {"ts", ROLE_TIME, true},
                 {"event-type", ROLE_EVENT, true},
                 {"behavior", ROLE_EVENT, true},
                 {"event_time", ROLE_EVENT, false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (!!name_says(cases[i].name, cases[i].role) != cases[i].fits) fail_msg("%s", cases[i].name);
}

static void names_give_the_roles(void **state)
{
    simulate((struct habits){0});
    assert_string_equal(roles(understand(*state, "ts,behavior,click_article_id,basket_no,visitorId", "teisu")),
                        "visitorId click_article_id basket_no ts behavior");
    struct guess_sample *f = *state;
    assert_string_equal(f->g->group, "basket_no");
    assert_int_equal(guess_column_of(f, "basket_no")->kind, GUESS_OUT);
}

static void values_give_the_roles_in_any_order(void **state)
{
    static const char *const orders[] = {"uite", "iuet", "teiu", "etui", "kiTu", "Mkui"};
    simulate((struct habits){0});
    for (size_t k = 0; k < sizeof orders / sizeof *orders; k++) {
        const char *o = orders[k];
        char want[16];
        sprintf(want, "%c %c - %c %c", 'a' + (int)strcspn(o, "u"), 'a' + (int)strcspn(o, "i"),
                'a' + (int)strcspn(o, "tTM"), 'a' + (int)strcspn(o, "ek"));
        assert_string_equal(roles(understand(*state, "a,b,c,d", o)), want);
    }
    assert_string_equal(roles(understand(*state, "a,b,c,d,e,f", "csirtu")), "f c b e -");
}

static void a_session_stands_for_a_missing_user(void **state)
{
    simulate((struct habits){.only_views = true});
    const struct guess_retrieval *r = understand(*state, "position,session,item", "psi");
    assert_string_equal(roles(r), "session item - position -");
    assert_true(r->user_is_session);
    assert_false(r->is_real_time);
    assert_false(r->log.is_interleaved);
    assert_string_equal(r->order, "position + 0");
    assert_string_equal(roles(understand(*state, "a,b,c,d", "fips")), "d b - c -");
}

static void baskets_are_ordered_by_their_number(void **state)
{
    simulate((struct habits){.only_views = true});
    assert_string_equal(roles(understand(*state, "order_id,product_id,step,user_id,order_number", "sipun")),
                        "user_id product_id order_id order_number -");
    assert_string_equal(roles(understand(*state, "a,b,c,d,e", "sipun")), "d b a e -");
}

static void unclear_roles_are_asked_for(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){.only_views = true});
    for (size_t i = 0; i < n_events; i++) {
        events[i].user = draw(USERS);
        events[i].item = draw(USERS);
    }
    is_refused(f, "a,b,c", "uit", "--user COLUMN");
    f->q.user = "b";
    assert_string_equal(roles(understand(f, "a,b,c", "uit")), "b a - c -");
    f->q.time = "b";
    is_refused(f, "a,b,c", "uit", "two roles need two columns");
    f->q.time = "d";
    is_refused(f, "a,b,c,d", "uitw", "neither times nor numbers");
}

static void short_lived_items_are_not_taken_for_visits(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){.only_views = true});
    for (size_t i = 0; i < n_events; i++) {
        events[i].user = draw(USERS);
        events[i].item = (events[i].time - START) / HOUR + draw(2);
    }
    is_refused(f, "a,b,c", "uit", "--user COLUMN");
}

/* ---- times ---- */

static void the_time_is_the_events_own(void **state)
{
    simulate((struct habits){0});
    const struct guess_retrieval *r = understand(*state, "user,session,start_time,joined_at,item,moment", "usbjiM");
    assert_string_equal(roles(r), "user item session moment -");
    assert_string_equal(r->file_order, "start_time");
    assert_string_equal(r->seconds, "moment / 1000");
    assert_null(understand(*state, "user,item,joined_at", "uij")->order);
}

static void times_of_any_form_become_seconds(void **state)
{
    simulate((struct habits){0});
    double first = understand(*state, "user,item,time", "uit")->log.times[0];
    assert_true(first == events[0].time);
    const struct guess_retrieval *r = understand(*state, "user,item,time", "uiU");
    assert_true(r->is_real_time && r->log.times[0] == first);
    assert_string_equal(r->seconds, "seconds(concat(time))");
    r = understand(*state, "user,item,time", "uiT");
    assert_true(r->is_real_time && r->log.times[0] == 1709251200 + first - START);
}

/* ---- behaviours ---- */

static double count_kind(enum kind kind)
{
    double n = 0;
    for (size_t i = 0; i < n_events; i++) n += events[i].kind == kind;
    return n;
}

static void behaviours_are_ranked_by_name(void **state)
{
    simulate((struct habits){0});
    const struct guess_retrieval *r = understand(*state, "user,item,time,event", "uite");
    static const char *const tasks[] = {"view", "add_to_cart", "purchase", "remove_from_cart"};
    assert_int_equal(r->n_behaviours, 4);
    for (enum kind k = VIEW; k <= REMOVE; k++) {
        assert_string_equal(r->behaviours[k].name, tasks[k]);
        assert_true(r->behaviours[k].rows == count_kind(k));
        assert_int_equal(r->behaviours[k].is_positive, k != REMOVE);
    }
    assert_string_equal(r->goal->test, "event == \"purchase\"");
    assert_string_equal(r->positive, "event in [\"view\", \"Add to cart\", \"purchase\"]");
    assert_true(r->goal->after[CART] == 1);
    assert_string_equal(r->seen, "event in [\"purchase\", \"remove_from_cart\"]");
    assert_false(r->repeats);
}

/* A tenth of the views end in a purchase, so the others decide how many purchases come from the cart. */
static void a_cart_stays_on_offer_only_if_many_purchases_come_from_it(void **state)
{
    simulate((struct habits){.at_once = 15});
    const struct guess_retrieval *r = understand(*state, "user,item,time,event", "uite");
    assert_in_range(100 * r->goal->after[CART], 30, 45);
    assert_false(r->behaviours[CART].makes_seen);
    simulate((struct habits){.at_once = 35});
    r = understand(*state, "user,item,time,event", "uite");
    assert_in_range(100 * r->goal->after[CART], 12, 22);
    assert_true(r->behaviours[CART].makes_seen);
}

static void numbered_behaviours_are_ranked_by_what_follows(void **state)
{
    simulate((struct habits){0});
    const struct guess_retrieval *r = understand(*state, "user,item,time,x", "uitk");
    assert_string_equal(r->behaviours[0].value, "3");
    assert_string_equal(r->goal->name, "event_2");
    assert_null(r->positive);
    /* Values that change at random are no kinds of events, however often items come again. */
    simulate((struct habits){.only_views = true, .again = 60});
    assert_null(understand(*state, "user,item,time,x", "uitr")->event.column);
}

static void the_goal_can_be_named(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){0});
    f->q.goal = "add to cart";
    assert_string_equal(understand(f, "user,item,time,x", "uite")->goal->value, "Add to cart");
    f->q.goal = "rent";
    is_refused(f, "user,item,time,x", "uite", "has no value 'rent'; choose one of 'view'");
    is_refused(f, "user,item,time", "uit", "--event COLUMN");
    f->q.goal = NULL;
    f->q.event = "x";
    is_refused(f, "user,item,time,x", "uitc", "has 40 values");
}

static void two_values_are_a_label_only_if_they_say_yes_and_no(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){0});
    assert_string_equal(understand(f, "user,item,time,x", "uitv")->goal->value, "buy");
    assert_string_equal(names(understand(f, "user,item,session,mobile", "uisd")->user_context), "mobile");
    is_refused(f, "user,item,time,x", "uitw", "a label or kinds of events");
    static const char *const labelled[][2] = {{"user,item,time,x", "uity"},
                                              {"user,item,time,event", "uity"},
                                              {"user,item,event,x", "uiey"},
                                              {"user,item,time,rating", "uitr"}};
    for (size_t i = 0; i < sizeof labelled / sizeof *labelled; i++) {
        write_log(f, labelled[i][0], labelled[i][1]);
        guess_good(f, "");
        assert_null(f->g->retrieval);
        assert_int_equal(f->g->columns[3].kind, GUESS_LABEL);
    }
}

static double share_of_repeats(void)
{
    static int first_time[USERS][ITEMS];
    double n = 0;
    memset(first_time, 0, sizeof first_time);
    for (const struct event *e = events; e < events + n_events; e++) {
        int *first = &first_time[e->user][e->item];
        if (!*first || e->time < *first) *first = e->time;
    }
    for (const struct event *e = events; e < events + n_events; e++) n += e->time > first_time[e->user][e->item];
    return n / (double)n_events;
}

static void repeats_are_measured(void **state)
{
    for (int again = 0; again <= 30; again += 30) {
        simulate((struct habits){.only_views = true, .again = again});
        const struct guess_retrieval *r = understand(*state, "user,item,time", "uit");
        assert_true(fabs(r->log.repeat_share - share_of_repeats()) < 1e-12);
        assert_int_equal(r->repeats, again > 0);
    }
}

/* ---- other columns ---- */

static void context_never_gives_the_future_away(void **state)
{
    simulate((struct habits){0});
    const struct guess_retrieval *r = understand(*state, "user,item,session,time,event,d,r,c,z,f,g", "uistedrczfg");
    assert_string_equal(names(r->user_context), "d");
    assert_string_equal(names(r->event_context), "r");
    assert_string_equal(names(r->item_columns), "c");
}

static void a_session_is_the_group_of_a_ranking_draft(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){0});
    write_log(f, "user,item,basket_id,visit_number,click", "uisny");
    guess_good(f, "");
    assert_string_equal(guess_kinds_text(f), "user id, item id, basket_id out, visit_number id, click label");
    assert_string_equal(f->g->group, "basket_id");
}

/* ---- measures, and the rows to evaluate on ---- */

static double share_from(double time)
{
    double n = 0;
    for (size_t i = 0; i < n_events; i++) n += events[i].time >= time;
    return n / (double)n_events;
}

static double cut_of(const struct guess_sample *f)
{
    assert_memory_equal(f->g->data.holdout.text, "time >= ", 8);
    return strtod(f->g->data.holdout.text + 8, NULL);
}

static void all_rows_are_measured_and_the_newest_held_out(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){0});
    f->q.rows = 500;
    const struct guess_log *log = &understand(f, "user,item,session,time", "uist")->log;
    assert_true(log->rows == (double)n_events);
    assert_true(log->is_interleaved && isinf(log->lifetime));
    assert_true(fabs(share_from(cut_of(f)) - 0.1) < 0.001);
    assert_true(log->times[GUESS_QUANTILES] < cut_of(f));
    assert_true(fabs(share_from(guess_time_before(log, 0.5)) - 0.55) < 0.002);
}

static void short_lives_are_noticed(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){.item_hours = 6});
    const struct guess_log *log = &understand(f, "user,item,time", "uit")->log;
    assert_true(guess_is_short_lived(log));
    assert_true(log->lifetime > 2 * HOUR && log->lifetime < 3.5 * HOUR);
    assert_true(share_from(cut_of(f)) < 0.07);
    /* Items that are merely rare are not young. */
    simulate((struct habits){0});
    for (size_t i = 0; i < n_events; i++)
        events[i].item = events[i].kind == VIEW ? draw(3 * ITEMS) : events[i - 1].item;
    assert_true(isinf(understand(f, "user,item,time", "uit")->log.lifetime));
}

static void without_a_clock_whole_users_or_pairs_are_held_out(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){.only_views = true});
    understand(f, "session,item,step", "sip");
    assert_string_equal(f->g->data.holdout.text, "hash(session) % 10 == 0");
    understand(f, "user,item", "ui");
    assert_string_equal(f->g->data.holdout.text, "hash(concat(user, \"/\", item)) % 10 == 0");
}

static void a_large_log_keeps_all_rows_of_some_users(void **state)
{
    struct guess_sample *f = *state;
    simulate((struct habits){0});
    double items = understand(f, "user,item", "ui")->log.items;
    struct event_table t = {.g = f->g};
    for (size_t i = 0; i < 2; i++) event_table_add(&t, &f->g->columns[i]);
    const struct event_column *user = &t.columns[0];
    f->g->rows = 8e6; /* four times what a sample holds */
    assert_int_equal(event_table_read_head(&t, 5000, &f->err), ST_OK);
    assert_int_equal(event_table_read_users(&t, user, &t.columns[1], &f->err), ST_OK);
    assert_true(t.all_rows == n_events && (double)t.items.n == items);
    assert_in_range(user->keys.n, USERS / 6, USERS / 3);
    for (size_t k = 0; k < user->keys.n; k++) {
        size_t rows = 0;
        for (size_t i = 0; i < n_events; i++) rows += events[i].user == user->values[k].number;
        assert_int_equal(user->values[k].rows, rows);
    }
    event_table_close(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        GUESS_TEST(names_are_known_in_any_style),
        GUESS_TEST(names_give_the_roles),
        GUESS_TEST(values_give_the_roles_in_any_order),
        GUESS_TEST(a_session_stands_for_a_missing_user),
        GUESS_TEST(baskets_are_ordered_by_their_number),
        GUESS_TEST(unclear_roles_are_asked_for),
        GUESS_TEST(short_lived_items_are_not_taken_for_visits),
        GUESS_TEST(the_time_is_the_events_own),
        GUESS_TEST(times_of_any_form_become_seconds),
        GUESS_TEST(behaviours_are_ranked_by_name),
        GUESS_TEST(a_cart_stays_on_offer_only_if_many_purchases_come_from_it),
        GUESS_TEST(numbered_behaviours_are_ranked_by_what_follows),
        GUESS_TEST(the_goal_can_be_named),
        GUESS_TEST(two_values_are_a_label_only_if_they_say_yes_and_no),
        GUESS_TEST(repeats_are_measured),
        GUESS_TEST(context_never_gives_the_future_away),
        GUESS_TEST(a_session_is_the_group_of_a_ranking_draft),
        GUESS_TEST(all_rows_are_measured_and_the_newest_held_out),
        GUESS_TEST(short_lives_are_noticed),
        GUESS_TEST(without_a_clock_whole_users_or_pairs_are_held_out),
        GUESS_TEST(a_large_log_keeps_all_rows_of_some_users),
    };
    return cmocka_run_group_tests_name("guess_log", tests, NULL, NULL);
}
