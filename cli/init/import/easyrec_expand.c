/* Expands EasyRec's shorthands in the parsed file, so that the other parts see plain names:
 * ranges such as F[1-13], and features that share one configuration. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec.h"

enum { MAX_RANGE = 4096, MAX_DIGITS = 9 };

struct name_range {
    int n_prefix;
    unsigned long first, last;
};

/* Parses PREFIX[FIRST-LAST], where the prefix consists of letters and underscores. */
static bool parse_range(const char *name, struct name_range *r)
{
    const char *at = name;
    while (isalpha((unsigned char)*at) || *at == '_') at++;
    r->n_prefix = (int)(at - name);
    if (at == name) return false;
    unsigned long *ends[] = {&r->first, &r->last};
    for (size_t i = 0; i < 2; i++) {
        if (*at++ != "[-"[i]) return false;
        size_t digits = strspn(at, "0123456789");
        if (!digits || digits > MAX_DIGITS) return false;
        *ends[i] = strtoul(at, NULL, 10);
        at += digits;
    }
    return *at == ']' && r->first <= r->last;
}

/* If the field, or its member `inner`, is a range of names such as F[1-13], repeats the field once for each name. */
static enum status expand_field(struct easyrec *e, struct proto *field, const char *inner, struct error *err)
{
    struct proto *scalar = inner ? proto_peek(field, inner) : field;
    struct name_range r;
    if (!scalar || !scalar->text || !parse_range(scalar->text, &r)) return ST_OK;
    if (r.last - r.first >= MAX_RANGE)
        return error_set(err, ST_USAGE, "%s: the range %s is too long; the limit is %d names", e->file, scalar->text,
                         MAX_RANGE);
    const char *prefix = scalar->text;
    for (unsigned long k = r.last;; k--) {
        scalar->text = guess_print(e->g, "%.*s%lu", r.n_prefix, prefix, k);
        if (k == r.first) return ST_OK;
        if (!proto_repeat(e->g->arena, field)) return guess_no_memory(err);
    }
}

/* Expands ranges such as F[1-13] in the fields of this name, at any depth below m. */
static enum status expand_below(struct easyrec *e, struct proto *m, const char *name, const char *inner,
                                struct error *err)
{
    for (struct proto *f = m->first; f; f = f->next)
        TRY(strcmp(f->name, name) ? expand_below(e, f, name, inner, err) : expand_field(e, f, inner, err));
    return ST_OK;
}

/* Unlinks the fields of this name from m, and returns them as a list. */
static struct proto *take_out(struct proto *m, const char *name)
{
    struct proto *taken = NULL, **end = &taken;
    for (struct proto **link = &m->first; *link;) {
        struct proto *f = *link;
        if (strcmp(f->name, name) != 0) {
            link = &f->next;
            continue;
        }
        *link = f->next;
        f->next = NULL;
        *end = f;
        end = &f->next;
    }
    return taken;
}

/* Each of a feature's shared_names is a column that gets a copy of its configuration. */
static enum status copy_for_shared_names(struct easyrec *e, struct proto *feature, struct error *err)
{
    struct proto *last = feature, *next;
    for (struct proto *name = take_out(feature, "shared_names"); name; name = next) {
        next = name->next;
        last = proto_repeat(e->g->arena, last);
        if (!last) return guess_no_memory(err);
        take_out(last, "feature_name");
        take_out(last, "input_names");
        *name = (struct proto){.name = "input_names", .text = name->text, .next = last->first};
        last->first = name;
    }
    return ST_OK;
}

enum status easyrec_expand(struct easyrec *e, struct error *err)
{
    TRY(expand_below(e, e->model, "feature_names", NULL, err));
    if (easyrec_is(e->data, "auto_expand_input_fields", "true")) {
        TRY(expand_below(e, e->data, "input_fields", "input_name", err));
        TRY(expand_below(e, e->root, "shared_names", NULL, err));
    }
    for (struct proto *f = easyrec_first_feature(e); f; f = proto_more(f)) TRY(copy_for_shared_names(e, f, err));
    return ST_OK;
}
