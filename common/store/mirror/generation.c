/* A job claims a mirror with a small object, whose name is the job's *generation* (generation.h). Its text names a
 * host and a process for people, and ends with the Slurm job, if there is one. */
#include "common/store/mirror/generation.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/unique.h"
#include "common/remote/remote.h"

#define JOB_FIELD " job="
enum { DIGITS = 12, CLAIM_SIZE = 512 };

struct generation generation_of(const char *text)
{
    struct generation g = {""};
    bool fits = strspn(text, "0123456789") == DIGITS && text[DIGITS] == '-' &&
                strspn(text + DIGITS + 1, "0123456789abcdef") == GENERATION_LENGTH - DIGITS - 1;
    if (fits) memcpy(g.name, text, GENERATION_LENGTH);
    return g;
}

bool generation_is_older(struct generation a, struct generation b)
{
    return strcmp(a.name, b.name) < 0;
}

static uint64_t number_of(struct generation g)
{
    return strtoull(g.name, NULL, 10);
}

struct generation generation_after(struct generation last)
{
    char name[64];
    snprintf(name, sizeof name, "%012" PRIu64 "-%08" PRIx32, number_of(last) + 1, unique_number());
    return generation_of(name);
}

enum status generation_newest(const char *address, struct generation *out, struct error *err)
{
    char folder[PATH_MAX];
    struct remote_listing claims = {0};
    snprintf(folder, sizeof folder, "%s/" GENERATION_FOLDER, address);
    enum status st = remote_list(folder, REMOTE_CHILDREN, &claims, err);
    *out = (struct generation){""};
    for (size_t i = 0; st == ST_OK && i < claims.n; i++) {
        const struct generation g = generation_of(claims.v[i].name);
        if (!strcmp(g.name, claims.v[i].name)) *out = g;
    }
    remote_listing_close(&claims);
    return st;
}

static const char *claim_object(const char *address, struct generation g, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" GENERATION_FOLDER "/%s", address, g.name);
    return out;
}

enum status generation_claim(const char *address, struct generation own, const char *job, struct error *err)
{
    char object[PATH_MAX], host[128] = "", text[CLAIM_SIZE];
    gethostname(host, sizeof host - 1);
    snprintf(text, sizeof text, "host=%s pid=%ld%s%s\n", host, (long)getpid(), job ? JOB_FIELD : "", job ? job : "");
    TRY(remote_put(claim_object(address, own, object), text, strlen(text), err));
    return generation_check(address, own, err);
}

enum status generation_is_of_job(const char *address, struct generation g, const char *job, bool *out,
                                 struct error *err)
{
    char object[PATH_MAX], field[CLAIM_SIZE], *text;
    size_t n;
    *out = false;
    const enum status st = remote_get(claim_object(address, g, object), &text, &n, CLAIM_SIZE, err);
    if (st != ST_OK) return st == ST_NOINPUT ? ST_OK : st;
    snprintf(field, sizeof field, JOB_FIELD "%s\n", job);
    *out = memmem(text, n, field, strlen(field)) != NULL;
    mem_free(text);
    return ST_OK;
}

enum status generation_check(const char *address, struct generation own, struct error *err)
{
    struct generation newest;
    TRY(generation_newest(address, &newest, err));
    if (generation_is_older(own, newest)) {
        error_set(err, ST_BUSY,
                  "%s: a later start (generation %s) has taken the job over from this "
                  "one (generation %s)",
                  address, newest.name, own.name);
        return error_hint(err, ST_BUSY,
                          "leave the later job running; if it is another job, "
                          "give each its own checkpoint.mirror");
    }
    if (!generation_is_older(newest, own)) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: the mirror has been deleted while the job ran", address);
    return error_hint(err, ST_CANTCREATE,
                      "run the same command again to make a new one, and exempt the "
                      "address from rules that expire objects");
}
