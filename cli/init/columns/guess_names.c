/* What the name of a column says about its values. */
#include <ctype.h>
#include <string.h>

#include "cli/init/columns/guess_words.h"
#include "cli/init/guess_impl.h"
#include "common/base/text/raw_text.h"

const char *const guess_tokens[GUESS_TOKENS] = {"NULL", "null", "Null", "NaN",  "nan",
                                                "NA",   "N/A",  "n/a",  "None", "none",
                                                "\\N",  "-",    "?",
                                                "#N/A", "#NA",  "<NA>", "<na>", "NaT",
                                                "-nan", "nil"};

size_t guess_token(struct text t)
{
    for (size_t i = 0; i < GUESS_TOKENS; i++)
        if (raw_text_equal(t, raw_text_of(guess_tokens[i]))) return i;
    return SIZE_MAX;
}

/* ---- hints ---- */

WORD_LIST(user_names, "user", "userid", "uid", "u", "member", "memberid", "customer",
          "customerid", "visitorid", "viewerid", "buyerid", "buyeradminid", "accountid",
          "account", "cid", "userno", "usercode");
WORD_LIST(item_names, "item", "itemid", "iid", "video", "videoid", "vid", "movie", "movieid",
          "product", "productid", "pid", "goods", "goodsid", "sku", "skuid", "ad", "adid",
          "adgroupid", "creativeid", "article", "articleid", "newsid", "song", "songid",
          "trackid", "docid", "photoid", "feedid", "noteid", "bookid", "isbn");
WORD_LIST(row_names, "search", "searchid", "request", "requestid", "session", "sessionid",
          "trace", "traceid", "log", "logid", "row", "rowid", "index", "impressionid",
          "sampleid", "recordid", "eventid", "uuid", "guid", "insid", "exposureid");
WORD_LIST(id_words, "id", "ids", "code", "codes", "zip", "postcode", "category", "categorical",
          "cat", "cate", "type", "kind", "class", "brand", "shop", "store", "seller", "author",
          "creator", "artist", "channel", "city", "country", "region", "province", "language",
          "gender", "sex", "occupation", "level", "grade", "tag", "tags", "genre", "genres",
          "topic", "site", "domain", "os", "browser", "model", "version", "cluster", "bucket",
          "range", "recode", "onehot", "sparse", "ip", "tab", "scene", "token", "device",
          "slot", "did");
WORD_LIST(list_words, "tags", "hashtags", "keywords", "topics", "genres");
/* Id words that also name ordered values or quantities: grade, glucose_level. */
WORD_LIST(ordered_words, "level", "grade", "range", "class", "bucket", "version");
WORD_LIST(number_words, "age", "price", "amount", "count", "cnt", "num", "n", "rate", "ratio",
          "score", "avg", "mean", "sum", "std", "len", "length", "size", "width", "height",
          "weight", "duration", "seconds", "secs", "ms", "minutes", "days", "weeks", "months",
          "wage", "income", "salary", "gain", "gains", "loss", "losses", "dividend",
          "dividends", "balance", "distance", "lat", "lng", "lon", "latitude", "longitude",
          "numeric", "numerical", "dense", "float", "percent", "temperature", "quantity",
          "qty", "total", "persons", "cost", "pv", "uv", "hours");
WORD_LIST(time_names, "time", "timestamp", "ts", "timems", "timestampms", "datetime",
          "unixtime", "eventtime", "requesttime", "logtime", "exposuretime", "createdat",
          "createtime", "timestampfloat", "clicktime", "servertime");
WORD_LIST(position_names, "order", "step", "seq", "sequence", "eventorder", "eventindex");
WORD_LIST(day_names, "date", "day", "dt", "ds", "logdate", "eventdate");
WORD_LIST(outcome_names, "label", "labels", "target", "y", "click", "clicks", "clicked", "clk",
          "ctr", "like", "liked", "dislike", "buy", "bought", "purchase", "purchased", "pay",
          "paid", "order", "ordered", "conversion", "convert", "converted", "conv", "cvr",
          "install", "installed", "follow", "followed", "forward", "comment", "commented",
          "share", "shared", "favorite", "favourite", "fav", "collect", "cart", "addtocart",
          "atc", "finish", "finished", "complete", "completed", "longview", "effectiveview",
          "hate", "churn", "profileenter", "clickbuy", "validplay", "longplay", "booking",
          "booked", "relevant", "applied", "addedtocart", "opened", "unsubscribed", "attributed");
WORD_LIST(amount_names, "rating", "stars", "watchtime", "watchratio", "playtime", "playratio",
          "dwelltime", "dwell", "staytime", "viewtime", "playduration", "watchduration",
          "profilestaytime", "commentstaytime", "playprogress", "completionratio",
          "relevance");

/* The last word that says id or number decides: price_bucket, category_count. */
static unsigned by_words(const struct words *w)
{
    for (size_t i = w->n; i-- > 0;) {
        if (word_is_one_of(w->v[i], ordered_words)) return HINT_ID;
        /* A word further from the end may only qualify a quantity: store_area. */
        bool last = i + 1 == w->n || isdigit((unsigned char)w->v[i + 1][0]);
        if (word_is_one_of(w->v[i], id_words)) return last ? HINT_ID | HINT_KEY : HINT_ID;
        if (word_is_one_of(w->v[i], number_words)) return HINT_NUMBER;
    }
    /* Criteo's I1..I13 and C1..C26. */
    if (w->n == 2 && isdigit((unsigned char)w->v[1][0])) {
        if (!strcmp(w->v[0], "i")) return HINT_NUMBER;
        if (!strcmp(w->v[0], "c")) return HINT_ID;
    }
    return 0;
}

/* Words that only give a column's type or unit do not count, nor does a number: is_click, label_click,
 * click_bool and click2 are the outcome click, and play_time_ms is play_time. */
static bool is_core_one_of(const struct words *w, const char *const *list)
{
    WORD_LIST(types, "is", "has", "was", "did", "label", "target", "flag", "flg", "bool", "binary", "ind",
              "indicator", "yn", "ms", "s", "sec", "secs", "seconds");
    char core[MAX_WORDS * MAX_WORD] = "";
    for (size_t i = 0; i < w->n; i++)
        if (!word_is_one_of(w->v[i], types) && !isdigit((unsigned char)w->v[i][0])) strcat(core, w->v[i]);
    if (!*core) return word_is_one_of(w->v[0], list);
    /* The words may also be run together, as in isclick. */
    size_t start = !strncmp(core, "is", 2) ? 2 : !strncmp(core, "has", 3) ? 3 : 0;
    return word_is_one_of(core + start, list);
}

unsigned guess_hints(const char *name)
{
    struct words w;
    words_split(name, &w);
    unsigned hints = 0;
    if (word_is_one_of(w.joined, user_names)) hints |= HINT_USER;
    if (word_is_one_of(w.joined, item_names)) hints |= HINT_ITEM;
    if (word_is_one_of(w.joined, row_names)) hints |= HINT_ROW;
    if (word_is_one_of(w.joined, time_names)) hints |= HINT_TIME;
    if (word_is_one_of(w.joined, day_names)) hints |= HINT_DAY;
    if (word_is_one_of(w.joined, position_names)) hints |= HINT_POSITION;
    for (size_t i = 0; i < w.n; i++)
        if (word_is_one_of(w.v[i], list_words)) hints |= HINT_SEVERAL;
    if (is_core_one_of(&w, outcome_names))
        hints |= HINT_OUTCOME;
    else if (is_core_one_of(&w, amount_names))
        hints |= HINT_AMOUNT;
    if (!(hints & (HINT_TIME | HINT_DAY))) hints |= by_words(&w);
    if (hints & (HINT_USER | HINT_ITEM | HINT_ROW)) hints |= HINT_ID | HINT_KEY;
    if (hints & HINT_ID) hints &= ~(unsigned)HINT_NUMBER;
    return hints;
}
