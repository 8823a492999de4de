#include "common/base/os/launcher_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"

/* The condition under which a launcher's environment variables describe this process, and are not just inherited. */
enum condition {
    ALWAYS,
    AFTER_FIRST,      /* only if the variables give a rank above 0; batch scripts set them too */
    IN_STEP,          /* only if the process is a task of the Slurm job step that they describe */
    PMI_OF_STEP,      /* the process is a task of the Slurm step, and srun's PMI has set the variables */
    PMI_NOT_OF_SLURM, /* only if the PMI (process manager) variables come from a launcher other than srun */
};

struct launcher {
    const char *name;
    const char *mark;        /* the variable by which the launcher is recognised */
    const char *rank, *size; /* names of variables; size is NULL if the launcher does not tell it */
    enum launcher_kind kind;
    enum condition condition;
    bool connects; /* the launcher's processes can form one MPI job */
};

/* The known launchers, of which the first that matches the environment counts. One launcher may run inside another,
 * such as mpirun in a Slurm job, so the inner one is listed first. A launcher without MPI that has started only one
 * process is passed over. */
// clang-format off
static const struct launcher launchers[] = {
    {"mpirun", "OMPI_COMM_WORLD_SIZE", "OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE", LAUNCHER_OPEN_MPI_4, ALWAYS, true},
    {"mpirun -pmi-port", "PMI_ID", "PMI_ID", "MPI_LOCALNRANKS", LAUNCHER_HYDRA, PMI_NOT_OF_SLURM, false},
    {"mpirun", "MPI_LOCALNRANKS", "PMI_RANK", "PMI_SIZE", LAUNCHER_HYDRA, ALWAYS, true},
    {"torchrun", "TORCHELASTIC_RUN_ID", "RANK", "WORLD_SIZE", LAUNCHER_NONE, ALWAYS, false},
    {"srun", "PMIX_RANK", "PMIX_RANK", "SLURM_STEP_NUM_TASKS", LAUNCHER_SRUN, PMI_OF_STEP, true},
    {"srun", "PMI_SIZE", "PMI_RANK", "PMI_SIZE", LAUNCHER_SRUN, PMI_OF_STEP, true},
    {"a launcher", "PMI_SIZE", "PMI_RANK", "PMI_SIZE", LAUNCHER_NONE, PMI_NOT_OF_SLURM, true},
    {"a launcher", "PMIX_RANK", "PMIX_RANK", NULL, LAUNCHER_NONE, PMI_NOT_OF_SLURM, false},
    {"a launcher", "PMI_RANK", "PMI_RANK", NULL, LAUNCHER_NONE, PMI_NOT_OF_SLURM, false},
    {"a launcher", "PMI_ID", "PMI_ID", NULL, LAUNCHER_NONE, PMI_NOT_OF_SLURM, false},
    {"aprun", "ALPS_APP_PE", "ALPS_APP_PE", NULL, LAUNCHER_NONE, ALWAYS, false},
    {"srun", "SLURM_PROCID", "SLURM_PROCID", "SLURM_STEP_NUM_TASKS", LAUNCHER_SRUN, IN_STEP, false},
    {"a launcher of PyTorch", "MASTER_ADDR", "RANK", "WORLD_SIZE", LAUNCHER_NONE, AFTER_FIRST, false},
};
// clang-format on

enum { N_LAUNCHERS = sizeof launchers / sizeof *launchers };

const char *const launcher_table_sizes[] = {"OMPI_COMM_WORLD_SIZE", "PMI_SIZE", "SLURM_STEP_NUM_TASKS", NULL};

static const char *text_of(const struct launcher_facts *f, const char *name)
{
    for (const char *const *entry = f->environment; name && *entry; entry++)
        if (raw_text_begins_with(*entry, name) && (*entry)[strlen(name)] == '=') return *entry + strlen(name) + 1;
    return NULL;
}

static long number_of(const struct launcher_facts *f, const char *name)
{
    const char *text = text_of(f, name);
    return text ? strtol(text, NULL, 10) : 0;
}

/* Returns the Slurm step, as JOB.STEP, that the environment variables of MPI's process manager (PMI or PMIx) name as
 * their job. It is empty if they name no job, and NULL if they come from a launcher other than srun. */
static const char *step_of_pmi(const struct launcher_facts *f, const struct launcher *l)
{
    static const char prefix[] = "slurm.pmix.";
    const bool is_pmix = raw_text_begins_with(l->rank, "PMIX");
    const char *name = text_of(f, is_pmix ? "PMIX_NAMESPACE" : "PMI_JOBID");
    if (!text_of(f, "SLURM_STEP_NUM_TASKS") || !strcmp(l->rank, "PMI_ID")) return NULL;
    if (!name) return is_pmix && text_of(f, "PRTE_LAUNCHED") ? NULL : "";
    if (!is_pmix) return name;
    return raw_text_begins_with(name, prefix) ? name + strlen(prefix) : NULL;
}

static bool is_own_step(const struct launcher_facts *f, const char *step)
{
    char own[64];
    snprintf(own, sizeof own, "%ld.%ld", number_of(f, "SLURM_JOB_ID"), number_of(f, "SLURM_STEP_ID"));
    return !*step || !strcmp(step, own);
}

static bool fits(const struct launcher_facts *f, const struct launcher *l)
{
    if (!text_of(f, l->mark) || (l->size && !text_of(f, l->size))) return false;
    if (l->condition == ALWAYS) return true;
    if (l->condition == AFTER_FIRST) return number_of(f, l->rank) > 0;
    /* Decides about a process that a script has started in the terminal of `srun --pty`. Without MPI it does not
     * count as a rank, since the user sees no other process. With MPI (the last line) it does, because the other
     * ranks wait for it. */
    if (l->condition == IN_STEP) return f->place == SLURM_IN_TASK;
    const char *step = step_of_pmi(f, l);
    if (l->condition == PMI_NOT_OF_SLURM) return !step;
    return step && is_own_step(f, step) && (f->place == SLURM_IN_TASK || f->place == SLURM_IN_TERMINAL);
}

static struct launcher_start start_by(const struct launcher_facts *f, const struct launcher *l)
{
    const char *needed = l->size ? l->size : l->mark;
    struct launcher_start s = {LAUNCHER_ALONE, l->kind, l->name, needed, number_of(f, l->rank), number_of(f, l->size)};
    if (l->kind == LAUNCHER_OPEN_MPI_4 && text_of(f, "PRTE_LAUNCHED")) s.kind = LAUNCHER_OPEN_MPI_5;
    if (s.size > 1 || (s.rank > 0 && !l->connects))
        s.role = l->connects ? LAUNCHER_RANK : LAUNCHER_COPY;
    else
        s.rank = 0;
    return s;
}

struct launcher_start launcher_table_decide(const struct launcher_facts *facts)
{
    /* A script that unsets the variable with the job's size wants this process to run by itself. It often leaves the
     * rank's variable set. */
    const bool runs_apart =
        facts->size_was_removed || (text_of(facts, "OMPI_COMM_WORLD_RANK") && !text_of(facts, "OMPI_COMM_WORLD_SIZE"));
    struct launcher_start innermost = {.role = LAUNCHER_ALONE};
    for (const struct launcher *l = launchers; l < launchers + N_LAUNCHERS; l++) {
        if (!fits(facts, l) || (!l->size && runs_apart)) continue;
        const struct launcher_start start = start_by(facts, l);
        if (start.role != LAUNCHER_ALONE || l->connects) return start;
        if (!innermost.name) innermost = start;
    }
    return innermost;
}

const char *launcher_table_mark(size_t row)
{
    return row < N_LAUNCHERS ? launchers[row].mark : NULL;
}

bool launcher_table_has_variable(const char *entry)
{
    static const char *const beginnings[] = {"OMPI_",          "ORTE_",         "PRTE_",       "PMI_",
                                             "PMIX_",          "HYDRA_",        "MPI_LOCAL",   "SLURM_STEP",
                                             "SLURM_PROCID",   "SLURM_LOCALID", "SLURM_GTIDS", "SLURM_PMIX",
                                             "SLURM_TASK_PID", "SLURM_OVERLAP", "ALPS_APP_PE", "TORCHELASTIC_"};
    if (raw_text_begins_with(entry, "OMPI_ALLOW_RUN_AS_ROOT")) return false; /* only users set this variable */
    for (size_t i = 0; i < sizeof beginnings / sizeof *beginnings; i++)
        if (raw_text_begins_with(entry, beginnings[i])) return true;
    return false;
}
