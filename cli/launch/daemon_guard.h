/* Runs mpirun's daemon on a host of a job and outlives nothing: when the daemon has lost its
 * ranks but does not end (its network is gone: TCP would try for a quarter of an hour), it is
 * killed, and so is whatever it leaves behind. */
#ifndef MTPS_CLI_LAUNCH_DAEMON_GUARD_H
#define MTPS_CLI_LAUNCH_DAEMON_GUARD_H

/* Orphans of this process's children come to it from now on; end them all. */
void guard_adopt(void);
void guard_end_all(void);

/* argv: the daemon's command line, NULL at the end. Gives its exit code. */
int guard_run(char **argv);

#endif
