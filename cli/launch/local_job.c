#include "cli/launch/local_job.h"

#include <signal.h>
#include <string.h>

#include "cli/launch/attempt.h"
#include "cli/launch/restart_policy.h"

enum status local_job_run(const struct mpirun *mpirun, size_t n_ranks, char **command, int *code, struct error *err)
{
    mpirun_ignore_other_hosts();
    mpirun_keep_output_plain();
    attempt_signals();
    struct rank_watch watch;
    TRY(rank_watch_open(&watch, err));
    const enum status ran = attempt_run_local(mpirun, n_ranks, command, &watch, code, err);
    rank_watch_close(&watch);
    TRY(ran);
    if (status_exit_code(restart_policy_status(*code)) == *code) return ST_OK;
    const int number = *code - 128;
    const enum status st = attempt_stopping() ? ST_STOPPED : ST_PEER;
    if (st == ST_STOPPED)
        error_set(err, st, "stopped at once, without a new checkpoint");
    else if (*code == ATTEMPT_HUNG)
        error_set(err, st, ATTEMPT_HUNG_TEXT);
    else if (number > 0 && number < NSIG)
        error_set(err, st, "a rank was killed by signal %d (%s)", number, strsignal(number));
    else
        return error_set(err, st, "%s exited with code %d", mpirun->path, *code);
    return error_hint(err, st, "run the same command again to resume");
}
