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
    CPU_LOCAL,    /* the work is divided among hosts, and needs no messages between them */
    CPU_REPEATED, /* the work grows with the job, and is not divided: each host repeats all of it */
    CPU_CAPPED    /* the work has a bounded size: it is fixed, or a large job samples or skips it */
};

struct cpu_account {
    double serial_s, capped_s; /* single-threaded seconds: of work that grows with the data; of the rest */
    double pooled_s, waiting_s;
    /* Subtotals of the seconds of single-threaded (serial) and of multi-threaded (pooled) work, by how that work
     * scales with more hosts: CPU_LOCAL, CPU_REPEATED or CPU_CAPPED. */
    double local_serial_s, repeated_serial_s, repeated_pooled_s, capped_pooled_s;
    /* The seconds of the longest *piece*: one iteration of parallel_for(), which no threads can share. */
    double longest_s;
    double unbounded_s; /* seconds of the longest parallel_for() iteration that has no size limit */
    double bounded_s;   /* the longest parallel_for() iteration that has a size limit, scaled to that limit */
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
/* Reports that the running iteration of parallel_for() has a size limit, of which it uses the fraction `share`. The
 * account can then extrapolate how long such an iteration takes in a larger job. */
void cpu_account_bound_piece(double share);

#endif
