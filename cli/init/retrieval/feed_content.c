/* Writes the blocks by which a feed's draft uses its items' content vectors, such as text embeddings.
 *
 * Dense layers over these vectors overfit a catalogue of a few thousand items, and then rank new items worse than
 * the vectors' cosine similarity does. So the output of each tower includes the vectors themselves, which makes that
 * cosine a term of the score. For a large catalogue such wide outputs cost too much, so each tower gets a projection
 * of the vectors instead. */
#include "cli/init/columns/guess_vectors.h"
#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/write/guess_text.h"

/* The limit on catalogue items times content vector width. Up to it, the towers' outputs include the whole content
 * vectors; beyond it, they get projections. `mtps serve` holds 5 bytes for each such number, and each request scans
 * 1 byte of them. */
static const double MOST_SEARCHED_NUMBERS = 4e7;
/* POPULARITY_WEIGHT weighs an item's popularity, as predicted from its content, against the cosine of the user's and
 * the item's vector. The score divides both by the softmax temperature, whose default is USUAL_TEMPERATURE, so their
 * ratio does not depend on it. */
static const double POPULARITY_WEIGHT = 0.1, USUAL_TEMPERATURE = 0.12;

static struct guess_vector_size size_of(const struct guess *g)
{
    return guess_vector_size(g, g->retrieval->item.column);
}

bool feed_has_content(const struct guess *g)
{
    return size_of(g).width > 0;
}

static bool is_projected(const struct guess *g)
{
    const struct guess_vector_size size = size_of(g);
    return size.rows * (double)size.width > MOST_SEARCHED_NUMBERS || size.width > GUESS_WIDEST_TABLE;
}

/* The L2 norms to which the content vectors are scaled in the item's tower and in the user's. They set the content's
 * weight against the item's trained embedding, and against the means of the user's history. */
struct lengths {
    double item, user;
};

/* Chooses the norms to which the content vectors are scaled in both towers. A feed of short-lived items needs
 * different norms, because it scores by a plain dot product, and not by a cosine divided by a temperature. */
static struct lengths lengths_of(const struct guess *g)
{
    if (g->feed->is_short_lived) return (struct lengths){2, 2};
    if (is_projected(g)) return (struct lengths){6, 0.45};
    /* In the user's vector, the content is added to means of the embeddings of the user's past items. There are
     * three such means if the log's events have an order, and otherwise only one, so the content's norm is then 0.3
     * instead of 0.7. A larger one would dominate the vector, and new items would crowd out the others. */
    return (struct lengths){12, g->retrieval->order ? 0.7 : 0.3};
}

/* Appends the YAML of a block to `b`. Returns a list that holds the block's name, and has room for a second name. */
static struct list_cfg block(struct guess *g, const char *name, struct list_cfg of, const char *kind, struct buffer *b)
{
    struct list_cfg self = {.v = arena_take(g->arena, 2, sizeof *self.v)};
    if (!self.v) return self;
    self.v[self.n++] = feed_name(g, name);
    text_entry(b, "    - {name: ", self.v[0], guess_print(g, ", %s", kind));
    text_list(b, ", of: ", &of, 8, "}\n");
    return self;
}

static struct list_cfg with(struct guess *g, struct list_cfg names, const char *name)
{
    if (names.v) names.v[names.n++] = feed_name(g, name);
    return names;
}

static struct list_cfg vectors_of(struct guess *g, const char *list, struct buffer *b)
{
    const struct list_cfg all = guess_vector_names(g, g->retrieval->item.column, list);
    return all.n > 1 ? block(g, list ? "user_vectors" : "item_vectors", all, "concat: {}", b) : all;
}

static const char *projection(struct guess *g)
{
    struct buffer b = {0};
    const char *item = guess_feature_name(g, g->retrieval->item.column);
    text_entry(&b, "mlp: {out: ", guess_print(g, "like %s", item), ", init: projection}");
    return guess_take(g, &b);
}

static const char *length(struct guess *g, double factor)
{
    return guess_print(g, "scale: {normalize: true, factor: %g}", factor);
}

void feed_write_content_features(struct guess *g, struct buffer *b)
{
    guess_vectors_write_means(g, g->retrieval->item.column, feed_name(g, "history"), b);
}

void feed_write_popularity(struct guess *g, struct buffer *b)
{
    const struct list_cfg of = guess_vector_names(g, g->retrieval->item.column, NULL);
    const double temperature = g->feed->temperature > 0 ? g->feed->temperature : USUAL_TEMPERATURE;
    if (!g->retrieval->content_tells_popularity) {
        text_comment(b, 6,
                     "There is no `popularity`, because the content was not shown to predict that of held-out items.");
        return;
    }
    text_comment(b, 6, "A new item starts with the popularity that its content predicts.");
    text_list(b, "      popularity: {of: ", &of, 8, "");
    buffer_printf(b, ", weight: %.2g}\n", POPULARITY_WEIGHT / temperature);
}

void feed_write_content_blocks(struct guess *g, struct buffer *b)
{
    struct list_cfg item = vectors_of(g, NULL, b);
    struct list_cfg user = vectors_of(g, feed_name(g, "history"), b);
    if (is_projected(g)) {
        text_comment(b, 4, "The catalogue is large, so the content is projected to the width of the embeddings.");
        item = block(g, "item_projected", item, projection(g), b);
        user = block(g, "user_direction", user, length(g, 1), b);
        user = block(g, "user_projected", user, projection(g), b);
    }
    text_comment(b, 4, "These factors say how much the cosine of the content weighs in the score.");
    block(g, "item_likeness", item, length(g, lengths_of(g).item), b);
    block(g, "user_likeness", user, length(g, lengths_of(g).user), b);
}

struct list_cfg feed_add_content(struct guess *g, enum model_side side, const char *name, struct list_cfg of,
                                 struct buffer *b)
{
    const char *content = side == SIDE_ITEM ? "item_likeness" : "user_likeness";
    if (is_projected(g)) return with(g, of, content);
    if (of.n > 1) of = block(g, guess_print(g, "%s_learnt", name), of, "add: {}", b);
    of = with(g, of, content);
    return block(g, guess_print(g, "%s_whole", name), of, "concat: {}", b);
}
