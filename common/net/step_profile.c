#include "common/net/step_profile.h"

#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/cpu_account.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/memory_use.h"

struct step_profile {
    FILE *file;
    struct threads *threads;
    struct transport *net;
    struct threads_account account;
};

static const char *profile_folder(void)
{
    const char *folder = getenv("MTPS_PROFILE");
    return folder && *folder ? folder : NULL;
}

struct step_profile *step_profile_open(const char *role, size_t index, struct threads *threads, struct transport *net)
{
    const char *folder = profile_folder();
    if (!folder || !threads) return NULL;
    char path[PATH_MAX + 1]; /* one byte longer than a path, so that a truncated one fails to open */
    snprintf(path, sizeof path, "%s/%s-%zu.jsonl", folder, role, index);
    struct step_profile *p = mem_zeroed(1, sizeof *p);
    if (p) *p = (struct step_profile){.file = fopen(path, "ae"), .threads = threads, .net = net};
    if (!p || !p->file) {
        log_line(LOG_WARN, "job", "the profile %s cannot be written: %s; set MTPS_PROFILE to a folder that exists",
                 path, strerror(errno));
        mem_free(p);
        return NULL;
    }
    setvbuf(p->file, NULL, _IOLBF, 0); /* the file may be read while the job runs */
    if (net) (void)transport_take_costs(net);
    threads_measure(threads, &p->account);
    return p;
}

static json_int_t in_us(double seconds)
{
    return llround(1e6 * seconds);
}

/* Writes the record and releases it. */
static void put_line(FILE *file, json_t *record)
{
    if (!json_dumpf(record, file, JSON_REAL_PRECISION(7))) fputc('\n', file);
    json_decref(record);
}

void step_profile_write(struct step_profile *p, uint64_t step)
{
    /* Writes nothing if no phase of the step was timed. That happens when a benchmark collects the threads' times
     * itself. */
    if (!p || !p->account.n_phases) return;
    threads_measure(p->threads, NULL);
    const struct transport_costs c = p->net ? transport_take_costs(p->net) : (struct transport_costs){0};
    json_t *phases = json_array();
    for (size_t i = 0; i < p->account.n_phases; i++) {
        const struct threads_phase *phase = &p->account.phases[i];
        json_array_append_new(phases, json_pack("{s:s, s:I, s:I, s:I}", "name", phase->name, "total_us",
                                                in_us(phase->total_s), "busiest_us", in_us(phase->busiest_s),
                                                "barriers", (json_int_t)phase->barriers));
    }
    put_line(p->file, json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "step", (json_int_t)step, "serial_us",
                                in_us(p->account.serial_s - c.polling_s), "polling_us", in_us(c.polling_s),
                                "progress_us", in_us(c.progress_s), "sending_us", in_us(c.sending_s), "sent_bytes",
                                (json_int_t)c.sent_bytes, "phases", phases));
    p->account = (struct threads_account){0};
    threads_measure(p->threads, &p->account);
}

void step_profile_close(struct step_profile *p)
{
    if (!p) return;
    threads_measure(p->threads, NULL);
    const bool failed = ferror(p->file);
    if (fclose(p->file) || failed)
        log_line(LOG_WARN, "job", "the profile in MTPS_PROFILE is incomplete, because a write failed");
    mem_free(p);
}

void step_profile_begin_process(void)
{
    if (profile_folder()) cpu_account_open();
}

/* Each host has a file of its own, because appends from several hosts can overwrite each other on NFS. A missing
 * folder is ignored, since the steps' profile has warned of it. */
void step_profile_end_process(const char *command)
{
    if (!profile_folder()) return;
    char host[HOST_NAME_MAX + 1] = "", path[PATH_MAX + 1];
    (void)gethostname(host, sizeof host - 1);
    snprintf(path, sizeof path, "%s/%s.processes", profile_folder(), host);
    FILE *file = fopen(path, "ae");
    if (!file) return;
    const struct cpu_account a = cpu_account_read();
    put_line(file, json_pack("{s:s, s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:I}", "command", command,
                             "serial_s", a.serial_s, "pooled_s", a.pooled_s, "capped_s", a.capped_s, "waiting_s",
                             a.waiting_s, "longest_s", a.longest_s, "local_serial_s", a.local_serial_s,
                             "repeated_serial_s", a.repeated_serial_s, "repeated_pooled_s", a.repeated_pooled_s,
                             "capped_pooled_s", a.capped_pooled_s, "unbounded_s", a.unbounded_s, "bounded_s",
                             a.bounded_s, "peak_bytes", (json_int_t)memory_use_peak()));
    (void)fclose(file);
}
