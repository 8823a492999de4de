#include "cli/init/columns/guess_vocabulary.h"

#include <string.h>

#include "cli/init/columns/guess_words.h"
#include "cli/init/guess_impl.h"

/* ---- columns ---- */

WORD_LIST(id_endings, "", "id", "no", "nr", "number", "code", "key", "uuid", "guid",
          "hash", "idx", "token");
WORD_LIST(kind_endings, "", "type", "kind", "name", "code", "id");
WORD_LIST(time_endings, "", "ms", "s", "us", "ns", "sec", "utc", "stamp");
WORD_LIST(position_endings, "", "no", "nr", "num", "number", "index", "idx");

WORD_LIST(users, "user", "customer", "cust", "visitor", "member", "client", "account",
          "buyer", "shopper", "viewer", "reader", "listener", "player", "subscriber",
          "reviewer", "consumer", "household", "cookie", "student", "learner");
WORD_LIST(items, "item", "product", "prod", "sku", "article", "video", "movie", "film",
          "song", "track", "book", "news", "story", "post", "doc", "document", "content",
          "goods", "stock", "asin", "isbn", "ean", "upc", "listing", "offer", "game",
          "app", "course", "job", "recipe", "hotel", "venue", "place", "poi", "business",
          "episode", "anime");
WORD_LIST(sessions, "session", "sess", "sid", "visit", "basket", "cart", "order",
          "invoice", "receipt", "transaction");
WORD_LIST(times, "time", "timestamp", "ts", "datetime", "date", "day", "dt", "at", "when",
          "epoch", "unixtime", "eventtime", "eventdate");
WORD_LIST(positions, "position", "pos", "order", "step", "seq", "sequence");
WORD_LIST(events, "event", "action", "behavior", "behaviour", "interaction", "activity",
          "feedback");
WORD_LIST(requests, "impression", "impr", "imp", "request", "req", "query", "qid",
          "search", "srch", "serp", "list", "slate", "ranking", "recommendation", "rec",
          "pageview", "pvid", "exposure", "auction", "displayid", "traceid");

static const struct role_words {
    const char *const *nouns, *const *endings;
    unsigned hint; /* of guess_hints(), which knows further plain names */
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
        if (!strncmp(text, *noun, n) && word_is_one_of(text + n, role->endings))
            return true;
    }
    return false;
}

/* With these, a name means another user or item than that of the event. */
WORD_LIST(other_ones, "last", "first", "previous", "prev", "next", "parent", "author",
          "seller", "owner", "is", "has", "n", "num", "per", "same", "since", "prior");

enum name_match name_says(const char *name, enum column_role role)
{
    const struct role_words *known = &role_words[role];
    struct words w;
    words_split(name, &w);
    if (guess_hints(name) & known->hint || is_noun_with_ending(w.joined, known))
        return NAME_PLAIN;
    const char *rest = w.joined;
    for (size_t i = 0; i + 1 < w.n; i++) {
        if (word_is_one_of(w.v[i], other_ones)) break;
        rest += strnlen(rest, strlen(w.v[i]));
        if (is_noun_with_ending(rest, known)) return NAME_QUALIFIED;
    }
    return NAME_OTHER;
}

static bool has_word(const char *name, const char *const *list)
{
    struct words w;
    words_split(name, &w);
    for (size_t i = 0; i < w.n; i++)
        if (word_is_one_of(w.v[i], list)) return true;
    return word_is_one_of(w.joined, list);
}

bool name_tells_future(const char *name)
{
    WORD_LIST(later, "end", "last", "final", "next", "remaining", "future", "exit",
              "bounce", "bounced", "converted");
    return has_word(name, later);
}

bool name_tells_reaction(const char *name)
{
    WORD_LIST(earlier, "last", "prev", "previous", "prior", "past", "recent", "history",
              "hist", "avg", "mean", "user", "before", "since");
    WORD_LIST(reactions, "next", "scroll", "scrolled", "dwell", "read", "reading",
              "readtime", "spent", "timeonpage", "exit", "bounce", "bounced", "converted",
              "clicked", "nclicks", "numclicks", "clickcount", "clickposition");
    return has_word(name, reactions) && !has_word(name, earlier);
}

bool name_tells_repeat(const char *name)
{
    WORD_LIST(again, "reorder", "reordered", "repeat", "repeated", "rebuy", "repurchase");
    return has_word(name, again);
}

/* ---- kinds of events ---- */

WORD_LIST(against, "remove", "removed", "removefromcart", "delete", "deleted", "dislike",
          "disliked", "unlike", "unfollow", "unfav", "unfavorite", "unfavourite",
          "unsubscribe", "hate", "hide", "block", "report", "downvote", "thumbsdown",
          "refund", "refunded", "return", "returned", "cancel", "canceled", "cancelled",
          "cancellation", "dismiss", "notinterested", "negative", "reject", "rejected");
WORD_LIST(no_choice, "impression", "impressions", "imp", "exposure", "expose", "exposed",
          "show", "shown", "display", "displayed", "served", "skip", "skipped", "ignore",
          "ignored", "no", "not", "noclick", "曝光");
WORD_LIST(purchases, "purchase", "purchases", "purchased", "buy", "buys", "bought",
          "order", "orders", "ordered", "transaction", "pay", "paid", "payment", "sale",
          "conversion", "booking", "booked", "subscribe", "install", "apply", "购买");
WORD_LIST(checkouts, "checkout");
WORD_LIST(carts, "cart", "carts", "carted", "addtocart", "addcart", "atc", "basket",
          "addtobasket", "bag", "加购");
WORD_LIST(likes, "like", "likes", "liked", "love", "fav", "favorite", "favourite",
          "favorited", "favor", "wishlist", "wish", "addtowishlist", "collect", "save",
          "saved", "bookmark", "upvote", "thumbsup", "收藏", "点赞");
WORD_LIST(engagements, "finish", "finished", "complete", "completed", "longview",
          "comment", "share", "shared", "forward", "follow", "download", "review",
          "rate");
WORD_LIST(clicks, "click", "clicks", "clicked", "clk", "clickout", "tap", "select",
          "open", "play", "played", "watch", "read", "listen", "点击");
WORD_LIST(views, "view", "views", "viewed", "pv", "ipv", "pageview", "browse", "visit",
          "detail", "浏览");

enum interest interest_of(const char *kind)
{
    /* The first list with a word of the kind decides, so that remove_from_cart is no cart. */
    static const struct {
        const char *const *words;
        enum interest interest;
    } lists[] = {{against, INTEREST_AGAINST},     {no_choice, INTEREST_NONE},
                 {checkouts, INTEREST_CHECKOUT},  {purchases, INTEREST_PURCHASE},
                 {carts, INTEREST_CART},          {likes, INTEREST_LIKE},
                 {engagements, INTEREST_ENGAGED}, {clicks, INTEREST_CLICK},
                 {views, INTEREST_VIEW}};
    struct words w;
    words_split(kind, &w);
    /* In view_cart, the user only looks. */
    if (w.n > 1 && !strcmp(w.v[0], "view")) return INTEREST_VIEW;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        if (has_word(kind, lists[i].words) || word_is_one_of(kind, lists[i].words))
            return lists[i].interest;
    return INTEREST_UNKNOWN;
}

bool name_tells_shown(const char *name)
{
    WORD_LIST(shown, "shown", "inview", "impression", "impressions", "displayed",
              "exposed", "served", "slate", "candidates", "results", "recommended",
              "recommendations", "recs", "offered");
    return has_word(name, shown);
}

bool name_tells_chosen(const char *name)
{
    WORD_LIST(chosen, "chosen", "choice", "selected", "positive", "positives",
              "relevant");
    WORD_LIST(earlier, "last", "prev", "previous", "past", "recent", "history", "hist");
    enum interest interest = interest_of(name);
    bool is_choice = interest >= INTEREST_CLICK && interest != INTEREST_UNKNOWN;
    return (is_choice || has_word(name, chosen)) && !has_word(name, earlier);
}
