/* `mtps hotstart keys` prints what `mtps train --from` would derive, as JSON, and trains nothing.
 * Python builds its hot starts from that, so both follow one set of rules. The command is not listed in the help. */
#ifndef MTPS_CLI_JOB_STORED_NEXT_RUN_KEYS_H
#define MTPS_CLI_JOB_STORED_NEXT_RUN_KEYS_H

/* Runs `mtps hotstart keys`, and returns its exit code. argv[0] is the command's name, and the options follow. */
int next_run_keys_command(int argc, char **argv);

#endif
