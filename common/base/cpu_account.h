/* Divides the processor time of a whole process into the work that more cores would share, and the
 * serial work that they would not. `mtps plan` and MTPS_PROFILE use it to tell the time on large hosts
 * from a run on a small or busy one.
 *
 * The account is closed until cpu_account_open(), and then each switch costs a system call. Any thread
 * may call these functions. */
#ifndef MTPS_BASE_CPU_ACCOUNT_H
#define MTPS_BASE_CPU_ACCOUNT_H

enum cpu_use {
    CPU_SERIAL, /* work that no other thread shares; every thread begins with this */
    CPU_POOLED, /* work in threads_run() or parallel_for(), even on a single thread */
    CPU_WAITING /* waiting for other threads or ranks, including the polls that move messages */
};

/* How a kind of work scales in a larger job on more hosts. A pool's threads inherit the value from their caller. */
enum cpu_growth {
    CPU_DIVIDED,  /* the work grows with the job, and is divided among hosts; a thread's default */
    CPU_LOCAL,    /* like CPU_DIVIDED, and known to move no data between the hosts */
    CPU_REPEATED, /* the work grows with the job, and is not divided: each host repeats all of it */
    CPU_CAPPED    /* the work does not grow with the rows, or a large job skips it or takes a sample */
};

struct cpu_account {
    double serial_s, capped_s; /* seconds of serial work: what grows with the job, and what does not (CPU_CAPPED) */
    double pooled_s, waiting_s;
    /* The parts of serial_s and pooled_s that were marked CPU_LOCAL, CPU_REPEATED or CPU_CAPPED, as their names say. */
    double local_serial_s, repeated_serial_s, repeated_pooled_s, capped_pooled_s;
    /* The seconds of the longest *piece*: one iteration of parallel_for(), which no threads can share. */
    double longest_s;
    double unbounded_s; /* seconds of the longest parallel_for() iteration that has no size limit */
    double bounded_s;   /* the longest size-limited iteration's seconds, scaled up to its full size */
};

void cpu_account_open(void);
/* Returns the processor times since the process began. A thread's time since its last cpu_account_switch() is not
 * booked yet, and counts as serial. */
struct cpu_account cpu_account_read(void);

/* Each setter says what the calling thread does from now on, and returns what it did before. */
enum cpu_use cpu_account_switch(enum cpu_use use);
enum cpu_growth cpu_account_mark(enum cpu_growth growth);
enum cpu_growth cpu_account_growth(void);

/* Time one piece, which is an iteration of parallel_for(). Pass the first call's result to the second. */
double cpu_account_begin_piece(void);
void cpu_account_end_piece(double began);
/* Says that the current iteration of parallel_for() has this fraction of the largest size that such an iteration can
 * have. */
void cpu_account_bound_piece(double share);

#endif
