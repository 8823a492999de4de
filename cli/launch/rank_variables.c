/* Passing environment variables to the ranks (rank_variables.h). */
#include "cli/launch/rank_variables.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/launcher_table.h"
#include "common/base/os/program_path.h"
#include "common/base/os/terminal.h"
#include "common/base/text/raw_text.h"
#include "common/remote/environment.h"

#define IN_TRANSIT "OMPI_MTPS_"
#define PLAN "MTPS_PLANNED_"

static void set_count(const char *name, size_t count)
{
    char text[32];
    snprintf(text, sizeof text, "%zu", count);
    setenv(name, text, 1);
}

static size_t get_count(const char *name)
{
    const char *text = getenv(name);
    size_t count = text ? strtoul(text, NULL, 10) : 0;
    return count <= INT16_MAX ? count : 0; /* hosts times ranks per host must fit an int */
}

void rank_variables_set_plan(struct planned_hosts plan)
{
    set_count(PLAN "HOSTS", plan.hosts);
    set_count(PLAN "RANKS_PER_HOST", plan.ranks_per_host);
}

struct planned_hosts rank_variables_plan(void)
{
    return (struct planned_hosts){get_count(PLAN "HOSTS"), get_count(PLAN "RANKS_PER_HOST")};
}

/* The object stores that the job uses, as remote_variable_stores() gives them. */
static unsigned used_stores;

void rank_variables_use_place(const char *place)
{
    struct address_parts parts;
    if (address_is(place) && address_parse(place, &parts, NULL) == ST_OK) used_stores |= 1U << parts.store;
}

/* Variables that apply to all stores, such as those for proxies and certificates, are kept. They are no credentials,
 * and logging in to other hosts may need them. */
void rank_variables_drop_unused_keys(void)
{
    for (size_t i = 0; environ[i];) {
        const char *entry = environ[i];
        const unsigned stores = remote_variable_stores(entry);
        char name[1024];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(entry, "="), entry);
        if (stores && stores != REMOTE_ALL_STORES && !(stores & used_stores)) unsetenv(name);
        i += environ[i] == entry;
    }
}

static bool is_needed(const char *entry)
{
    return (remote_variable_stores(entry) & used_stores) || raw_text_begins_with(entry, PLAN) ||
           raw_text_begins_with(entry, "MTPS_LANE_SHARES=") || raw_text_begins_with(entry, "MTPS_PYTHON=") ||
           raw_text_begins_with(entry, TERMINAL_VARIABLES) || raw_text_begins_with(entry, LOG_VERBOSE_VARIABLE "=");
}

static bool holds_on_any_host(const char *entry)
{
    // clang-format off
    static const char *const others[] = {
        /* variables of the host and the login */
        "HOME=", "HOST=", "HOSTNAME=", "USER=", "LOGNAME=", "SHELL=", "SHLVL=", "_=", "PWD=",
        "OLDPWD=", "TMPDIR=", "TMP=", "TEMP=", "DISPLAY=", "KRB5CCNAME=", "SSH_", "XDG_", "DBUS_",
        "BASH_", "LD_", "NSS_WRAPPER_",
        /* variables of the host's cores, cards and network */
        "OMP_", "OPENBLAS_", "HWLOC_", "CUDA_VISIBLE_DEVICES=", "NVIDIA_VISIBLE_DEVICES=", "UCX_", "FI_", "PSM",
        /* variables of MPI and the schedulers */
        "OMPI_", "OPAL_", "ORTE_", "PRTE_", "PMI_", "PMIX_", "SLURM", "PBS_", "SGE_"};
    // clang-format on
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (raw_text_begins_with(entry, others[i])) return false;
    return true;
}

bool rank_variables_is_of_job(const char *entry)
{
    return launcher_table_has_variable(entry) || raw_text_begins_with(entry, PLAN) ||
           raw_text_begins_with(entry, TERMINAL_VARIABLES);
}

/* Copies the chosen environment variables to the OMPI_ names under which mpirun passes them on. The loops use
 * indices, because a new variable may move `environ`. */
static enum status send_chosen(bool (*is_chosen)(const char *entry), struct error *err)
{
    for (size_t i = 0; environ[i]; i++) {
        const char *entry = environ[i], *equals = strchr(entry, '=');
        if (!equals || !is_chosen(entry)) continue;
        char name[1024];
        snprintf(name, sizeof name, IN_TRANSIT "%.*s", (int)(equals - entry), entry);
        if (setenv(name, equals + 1, 1)) return mem_error(err, name, strlen(entry));
    }
    return ST_OK;
}

enum status rank_variables_send_all(struct error *err)
{
    used_stores = REMOTE_ALL_STORES;
    return send_chosen(holds_on_any_host, err);
}

enum status rank_variables_send(struct error *err)
{
    return send_chosen(is_needed, err);
}

/* Appends this host's PATH to the one that was sent, so that a program that only this host's login has is still
 * found. */
static void append_own_path(void)
{
    const char *sent = getenv(IN_TRANSIT "PATH"), *own = getenv("PATH");
    if (!sent || !own || !strcmp(sent, own)) return;
    struct buffer both = {0};
    buffer_printf(&both, "%s:%s", sent, own);
    if (!both.failed) setenv(IN_TRANSIT "PATH", both.text, 1);
    buffer_close(&both);
}

/* Drops the MTPS_PYTHON that was sent if this host lacks that program, so that it keeps its own. */
static void drop_absent_python(void)
{
    const char *sent = getenv(IN_TRANSIT "MTPS_PYTHON");
    char path[PATH_MAX];
    if (sent && access(sent, X_OK) != 0 && !program_path_find(sent, path)) unsetenv(IN_TRANSIT "MTPS_PYTHON");
}

void rank_variables_receive(void)
{
    drop_absent_python();
    append_own_path();
    for (size_t i = 0; environ[i]; i++)
        if (raw_text_begins_with(environ[i], IN_TRANSIT)) putenv(environ[i] + strlen(IN_TRANSIT));
}
