/* Keeps SIGHUP ignored if the program was started so, as under nohup. Some builds of MPI link to UCX,
 * which installs a handler for that signal before main() begins. */
#ifndef MTPS_CLI_HANGUP_H
#define MTPS_CLI_HANGUP_H

/* Ignores SIGHUP again if the program was started so. Call it at the beginning of main(). */
void hangup_keep_ignored(void);

#endif
