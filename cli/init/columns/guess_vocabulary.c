#include "cli/init/columns/guess_vocabulary.h"

#include <stdlib.h>
#include <string.h>

#include "cli/init/columns/guess_words.h"
#include "cli/init/guess_impl.h"

/* ---- columns ---- */

WORD_LIST(id_endings, "", "id", "no", "nr", "number", "code", "key", "uuid", "guid", "hash", "idx", "token");
WORD_LIST(kind_endings, "", "type", "kind", "name", "code", "id");
WORD_LIST(time_endings, "", "ms", "s", "us", "ns", "sec", "utc", "stamp");
WORD_LIST(position_endings, "", "no", "nr", "num", "number", "index", "idx");

WORD_LIST(users, "user", "customer", "cust", "visitor", "member", "client", "account", "buyer", "shopper", "viewer",
          "reader", "listener", "player", "subscriber", "reviewer", "consumer", "household", "cookie", "student",
          "learner", "userpseudo", "anonymous", "distinct", "username", "recipient");
WORD_LIST(items, "item", "product", "prod", "sku", "article", "video", "movie", "film", "song", "track", "book", "news",
          "story", "post", "doc", "document", "content", "goods", "stock", "asin", "isbn", "ean", "upc", "listing",
          "offer", "game", "app", "course", "job", "recipe", "hotel", "venue", "place", "poi", "business", "episode",
          "anime", "trackuri");
WORD_LIST(sessions, "session", "sess", "sid", "visit", "basket", "cart", "order", "invoice", "receipt", "transaction");
WORD_LIST(times, "time", "timestamp", "ts", "datetime", "date", "day", "dt", "at", "when", "epoch", "unixtime",
          "eventtime", "eventdate");
WORD_LIST(positions, "position", "pos", "order", "step", "seq", "sequence");
WORD_LIST(events, "event", "action", "behavior", "behaviour", "interaction", "activity", "feedback");
WORD_LIST(requests, "impression", "impr", "imp", "request", "req", "query", "qid", "search", "srch", "serp", "list",
          "slate", "ranking", "recommendation", "rec", "pageview", "pvid", "exposure", "auction", "displayid",
          "traceid");

static const struct role_words {
    const char *const *nouns, *const *endings;
    unsigned hint; /* the role's bit in guess_hints(), which knows further plain names */
} role_words[N_ROLES] = {[ROLE_USER] = {users, id_endings, HINT_USER},
                         [ROLE_ITEM] = {items, id_endings, HINT_ITEM},
                         [ROLE_SESSION] = {sessions, id_endings, 0},
                         [ROLE_TIME] = {times, time_endings, HINT_TIME | HINT_DAY},
                         [ROLE_POSITION] = {positions, position_endings, HINT_POSITION},
                         [ROLE_EVENT] = {events, kind_endings, 0},
                         [ROLE_LIST] = {requests, id_endings, 0}};

static bool is_noun_with_ending(const char *text, const struct role_words *role)
{
    for (const char *const *noun = role->nouns; *noun; noun++) {
        size_t n = strlen(*noun);
        if (!strncmp(text, *noun, n) && word_is_one_of(text + n, role->endings)) return true;
    }
    return false;
}

/* Words with which a column's name means another user or item than that of the event. */
WORD_LIST(other_ones, "last", "first", "previous", "prev", "next", "parent", "author", "seller", "owner", "is", "has",
          "n", "num", "per", "same", "since", "prior");

enum name_match name_says(const char *name, enum column_role role)
{
    const struct role_words *known = &role_words[role];
    struct words w;
    words_split(name, &w);
    if (guess_hints(name) & known->hint || is_noun_with_ending(w.joined, known)) return NAME_PLAIN;
    const char *rest = w.joined;
    for (size_t i = 0; i + 1 < w.n; i++) {
        if (word_is_one_of(w.v[i], other_ones)) break;
        rest += strnlen(rest, strlen(w.v[i]));
        if (is_noun_with_ending(rest, known)) return NAME_QUALIFIED;
    }
    return NAME_OTHER;
}

bool name_tells_role(const char *name)
{
    for (int role = 0; role < N_ROLES; role++)
        if (name_says(name, (enum column_role)role)) return true;
    return false;
}

bool guess_has_name_of(const struct guess *g, enum column_role role)
{
    for (size_t i = 0; i < g->n_own; i++)
        if (name_says(g->names[i], role)) return true;
    return false;
}

static bool has_word(const char *name, const char *const *list)
{
    struct words w;
    words_split(name, &w);
    for (size_t i = 0; i < w.n; i++)
        if (word_is_one_of(w.v[i], list)) return true;
    return word_is_one_of(w.joined, list);
}

bool name_tells_place(const char *name)
{
    WORD_LIST(places, "position", "pos", "slot", "displayrank", "resultrank", "searchrank", "listrank");
    return (has_word(name, places) || !strncasecmp(name, "rank", 4)) && !has_word(name, other_ones) &&
           !name_tells_reaction(name);
}

bool name_tells_creation(const char *name)
{
    WORD_LIST(origins, "release", "released", "releasedate", "publish", "published", "publication", "pubdate", "upload",
              "uploaded", "launch", "launched", "listed", "founded", "signup", "register", "registered", "registration",
              "reg", "join", "joined", "birth", "birthday", "birthdate", "born", "dob", "install", "installed");
    return has_word(name, origins);
}

bool name_tells_origin(const char *name)
{
    WORD_LIST(beginnings, "first", "since");
    return name_tells_creation(name) || has_word(name, beginnings);
}

bool name_tells_time_of_event(const char *name)
{
    WORD_LIST(happenings, "log", "view", "click", "shown", "sent", "send", "delivered", "push", "pushed");
    struct words w;
    words_split(name, &w);
    return is_noun_with_ending(w.joined, &role_words[ROLE_TIME]) || has_word(name, happenings) ||
           has_word(name, events) || has_word(name, requests) || has_word(name, sessions);
}

bool name_tells_future(const char *name)
{
    WORD_LIST(later, "end", "last", "final", "next", "remaining", "future", "exit", "bounce", "bounced", "converted");
    return has_word(name, later);
}

bool name_tells_reaction(const char *name)
{
    WORD_LIST(earlier, "last", "prev", "previous", "prior", "past", "recent", "history", "hist", "avg", "mean", "user",
              "before", "since");
    WORD_LIST(reactions, "next", "scroll", "scrolled", "dwell", "read", "reading", "readtime", "spent", "timeonpage",
              "exit", "bounce", "bounced", "converted", "clicked", "nclicks", "numclicks", "clickcount",
              "clickposition");
    return has_word(name, reactions) && !has_word(name, earlier);
}

bool name_tells_period(const char *name)
{
    WORD_LIST(periods, "week", "wk", "month", "quarter", "year", "period", "yearmonth", "yearweek", "yyyymm");
    WORD_LIST(endings, "", "id", "no", "nr", "num", "number", "index", "idx");
    static const struct role_words words = {periods, endings, 0};
    struct words w;
    words_split(name, &w);
    return is_noun_with_ending(w.joined, &words);
}

bool name_tells_repeat(const char *name)
{
    WORD_LIST(again, "reorder", "reordered", "repeat", "repeated", "rebuy", "repurchase");
    return has_word(name, again);
}

bool name_tells_context(const char *name)
{
    WORD_LIST(shared, "country", "region", "state", "province", "city", "zip", "postal", "postcode", "language",
              "locale", "currency", "browser", "os", "platform", "agent", "gender", "referrer", "medium", "campaign",
              "status", "destination", "keyword", "term");
    static const struct role_words words = {shared, kind_endings, 0};
    struct words w;
    words_split(name, &w);
    /* A device_id may stand for its user. */
    WORD_LIST(devices, "device", "devicetype", "devicecategory", "devicemodel", "useragent");
    const char *rest = w.joined;
    for (size_t i = 0; i < w.n; i++) {
        if (is_noun_with_ending(rest, &words) || word_is_one_of(rest, devices)) return true;
        rest += strnlen(rest, strlen(w.v[i]));
    }
    return false;
}

/* ---- ids ---- */

static bool consists_of(const char *text, const char *characters)
{
    return !text[strspn(text, characters)];
}

static bool is_ascii(const char *text)
{
    while (*text && (unsigned char)*text < 0x80) text++;
    return !*text;
}

static bool is_suspect_number(const char *id)
{
    char *end;
    double x = strtod(id, &end);
    if (*end) return false;
    if (x == 0 || x == -1 || x == -2 || x == 0x1p31 - 1 || x == 0x1p32 - 1) return true;
    const char *digits = id + (x < 0);
    return (x < 0 || x >= 999) && strspn(digits, "9") == strcspn(digits, ".");
}

enum id_look id_look_of(const char *id, bool is_user)
{
    enum { UUID_DIGITS = 32 };
    WORD_LIST(nothing, "", "notset", "unset", "unknown", "unk", "undefined", "none", "null", "nil", "na", "nan",
              "missing", "empty", "blank", "notavailable", "notprovided", "unspecified", "placeholder", "objectobject",
              "deleted", "unknownitem", "unknownproduct", "unknownuser");
    WORD_LIST(nobody, "guest", "guestuser", "anonymous", "anonymoususer", "anon", "nobody", "nouser", "loggedout",
              "notloggedin", "unregistered", "unauthenticated", "walkin", "default", "bot", "crawler", "spider",
              "googlebot", "bingbot");
    WORD_LIST(staff, "test", "admin", "system", "demo", "monitor", "scraper");
    struct words w;
    if (!is_ascii(id)) return ID_PLAIN;
    words_split(id, &w);
    if (strlen(w.joined) >= UUID_DIGITS && (consists_of(w.joined, "0") || consists_of(w.joined, "f")))
        return ID_PLACEHOLDER;
    if (word_is_one_of(w.joined, nothing) || !strcmp(id, "(other)")) return ID_PLACEHOLDER;
    if (is_suspect_number(id)) return ID_SUSPECT_NUMBER;
    if (!is_user) return ID_PLAIN;
    if (word_is_one_of(w.joined, nobody)) return ID_PLACEHOLDER;
    return has_word(id, nobody) || has_word(id, staff) || strstr(w.joined, "bot") ? ID_SUSPECT_WORD : ID_PLAIN;
}

/* ---- kinds of events ---- */

WORD_LIST(against, "remove", "removed", "removefromcart", "delete", "deleted", "dislike", "disliked", "unlike",
          "unfollow", "unfav", "unfavorite", "unfavourite", "unsubscribe", "hate", "hide", "block", "report",
          "downvote", "thumbsdown", "refund", "refunded", "return", "returned", "cancel", "canceled", "cancelled",
          "cancellation", "dismiss", "notinterested", "negative", "reject", "rejected", "void", "voided", "chargeback",
          "fraud", "reversed", "returns", "refunds", "thumbdown", "votedown", "downvoted", "swipeleft", "unliked",
          "unsave", "unsaved", "unfollowed", "unsubscribed", "uninstall", "hidden", "blocked", "reported", "dismissed",
          "mute", "spam", "complaint", "unenroll", "unenrol", "unenrolled", "dropped", "dropout", "withdrawn",
          "withdrew", "退款", "退货", "取消", "已取消", "不喜欢");
WORD_LIST(mishaps, "fail", "failed", "failure", "error", "declined", "denied", "expired", "unsuccessful", "outofstock",
          "unavailable");
WORD_LIST(no_choice, "impression", "impressions", "imp", "exposure", "expose", "exposed", "show", "shown", "display",
          "displayed", "served", "skip", "skipped", "ignore", "ignored", "no", "not", "noclick", "didn", "didnt",
          "dont", "don", "曝光");
WORD_LIST(purchases, "purchase", "purchases", "purchased", "buy", "buys", "bought", "order", "orders", "ordered",
          "transaction", "pay", "paid", "payment", "sale", "conversion", "booking", "booked", "subscribe", "install",
          "apply", "购买");
WORD_LIST(checkouts, "checkout", "addpaymentinfo", "addshippinginfo", "paymentinfoentered", "paymentinfosubmitted");
WORD_LIST(carts, "cart", "carts", "carted", "addtocart", "addcart", "atc", "basket", "addtobasket", "productadded",
          "bag", "加购");
WORD_LIST(likes, "like", "likes", "liked", "love", "fav", "favorite", "favourite", "favorited", "favor", "wishlist",
          "wish", "addtowishlist", "collect", "save", "saved", "bookmark", "upvote", "thumbsup", "收藏", "点赞");
WORD_LIST(engagements, "finish", "finished", "complete", "completed", "longview", "comment", "share", "shared",
          "forward", "follow", "download", "review", "rate");
WORD_LIST(clicks, "click", "clicks", "clicked", "clk", "clickout", "tap", "select", "open", "play", "played", "watch",
          "read", "listen", "点击");
WORD_LIST(views, "view", "views", "viewed", "pv", "ipv", "pageview", "browse", "visit", "detail", "浏览");

/* Returns the interest of a kind of event that has the word "view". In view_cart the user only looks, and in
 * view_item_list the item is one of many that are shown. */
static enum interest interest_of_view(const char *kind)
{
    WORD_LIST(many, "list", "promotion", "promo", "collection", "category", "results", "recommendation",
              "recommendations");
    return has_word(kind, many) && !has_word(kind, likes) ? INTEREST_NONE : INTEREST_VIEW;
}

enum interest interest_of(const char *kind)
{
    /* The words for each level of interest. The first list with a word of the event's name decides, so that
     * remove_from_cart does not count as a cart event. */
    static const struct {
        const char *const *words;
        enum interest interest;
    } lists[] = {{against, INTEREST_AGAINST},    {mishaps, INTEREST_NONE},        {no_choice, INTEREST_NONE},
                 {checkouts, INTEREST_CHECKOUT}, {purchases, INTEREST_PURCHASE},  {carts, INTEREST_CART},
                 {likes, INTEREST_LIKE},         {engagements, INTEREST_ENGAGED}, {clicks, INTEREST_CLICK},
                 {views, INTEREST_VIEW}};
    struct words w;
    words_split(kind, &w);
    WORD_LIST(paid, "checkoutcompleted", "checkoutcomplete", "completedcheckout");
    WORD_LIST(listed, "productlistfiltered", "listview", "promoview", "viewitemlist");
    if (word_is_one_of(w.joined, paid)) return INTEREST_PURCHASE;
    if (word_is_one_of(w.joined, listed)) return INTEREST_NONE;
    bool is_view = w.n > 1 && (!strcmp(w.v[0], "view") || !strcmp(w.v[0], "viewed") || !strcmp(w.v[w.n - 1], "viewed"));
    if (is_view && !has_word(kind, no_choice)) return interest_of_view(kind);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        if (has_word(kind, lists[i].words) || word_is_one_of(kind, lists[i].words)) return lists[i].interest;
    return INTEREST_UNKNOWN;
}

bool text_tells_failure(const char *text)
{
    WORD_LIST(weakening, "no", "not", "non", "partial", "partially");
    WORD_LIST(bad, "down", "bad", "terrible", "notinterested", "notrecommended");
    struct words w;
    words_split(text, &w);
    if (word_is_one_of(w.joined, bad)) return true;
    if (has_word(text, weakening)) return false;
    return interest_of(text) == INTEREST_AGAINST || has_word(text, mishaps);
}

enum verdict name_tells_verdict(const char *name)
{
    WORD_LIST(summaries, "avg", "average", "mean", "count", "num", "n", "last", "prev", "previous", "seller", "account",
              "subscription", "stock", "inventory", "age", "content", "id", "not", "helpful");
    WORD_LIST(ratings, "rating", "ratings", "stars", "star", "reviewscore", "overall", "thumb", "thumbs", "vote",
              "votedup", "isrecommended", "feedback", "success");
    WORD_LIST(quantities, "quantity", "qty", "units");
    WORD_LIST(statuses, "status", "state", "result", "outcome", "reaction", "sentiment");
    WORD_LIST(failures, "cancelled", "canceled", "returned", "refunded", "failed", "voided", "isreturn", "isrefund",
              "iscancel", "returnflag", "dislike", "disliked", "hate", "thumbsdown", "skipped", "isskip", "bot",
              "fraud");
    if (has_word(name, summaries)) return VERDICT_NONE;
    if (has_word(name, failures)) return VERDICT_FAILED;
    if (has_word(name, ratings) && !name_says(name, ROLE_TIME)) return VERDICT_RATING;
    if (has_word(name, quantities)) return VERDICT_QUANTITY;
    return has_word(name, statuses) ? VERDICT_STATUS : VERDICT_NONE;
}

bool name_tells_shown(const char *name)
{
    WORD_LIST(shown, "shown", "inview", "impression", "impressions", "displayed", "exposed", "served", "slate",
              "candidates", "results", "recommended", "recommendations", "recs", "offered");
    return has_word(name, shown);
}

bool name_tells_chosen(const char *name)
{
    WORD_LIST(chosen, "chosen", "choice", "selected", "positive", "positives", "relevant");
    WORD_LIST(earlier, "last", "prev", "previous", "past", "recent", "history", "hist");
    enum interest interest = interest_of(name);
    bool is_choice = interest >= INTEREST_CLICK && interest != INTEREST_UNKNOWN;
    return (is_choice || has_word(name, chosen)) && !has_word(name, earlier);
}

bool name_tells_known(const char *name)
{
    WORD_LIST(known, "count", "cnt", "num", "rate", "avg", "mean", "score", "user", "item", "hist", "history", "past",
              "last", "prev", "prior", "since", "sale", "price", "d", "days", "before", "ever", "already", "earlier",
              "hourmin", "weekday");
    return has_word(name, known) || guess_hints(name) & HINT_ID;
}

bool name_tells_deed(const char *name)
{
    WORD_LIST(deeds, "stay", "dwell", "watching", "watched", "reading", "scroll");
    return (name_tells_chosen(name) || has_word(name, deeds)) && !name_tells_known(name);
}
