/* Divides the processor time of a whole process into the work that more cores would share, and the
 * serial work that they would not. `mtps plan` and MTPS_PROFILE use it to tell the time on large hosts
 * from a run on a small or busy one.
 *
 * The account is closed until cpu_account_open(), and then each switch costs a system call. Any thread
 * may call these functions. */
#ifndef MTPS_BASE_CPU_ACCOUNT_H
#define MTPS_BASE_CPU_ACCOUNT_H

enum cpu_use {
    CPU_SERIAL, /* every thread begins with this */
    CPU_POOLED, /* in threads_run() or parallel_for(), even on a single thread */
    CPU_CAPPED, /* serial work that a large job skips */
    CPU_WAITING /* for other threads or ranks, including the polls that move messages */
};

struct cpu_account {
    double serial_s, pooled_s, capped_s, waiting_s;
    double longest_s; /* of one iteration of parallel_for(), which no threads can share */
};

void cpu_account_open(void);
/* The times since the process began. A thread's current use is booked only at its next switch, and
 * counts as serial until then. */
struct cpu_account cpu_account_read(void);

/* Says what the calling thread does from now on, and returns what it did before. */
enum cpu_use cpu_account_switch(enum cpu_use use);

/* Call these around one iteration of a loop. */
double cpu_account_begin_piece(void);
void cpu_account_end_piece(double began);

#endif
