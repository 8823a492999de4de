/* Settings of Open MPI that suit the messages of a step. Other MPI libraries ignore them. */
#ifndef MTPS_NET_MPI_TUNING_H
#define MTPS_NET_MPI_TUNING_H

/* Tunes Open MPI by environment variables, unless the user has set them. Call it before MPI_Init. */
void mpi_tuning_before_init(void);

/* Stops Open MPI from yielding the core at each poll that finds nothing, which it does if there are more ranks than
 * cores, and which costs a whole time slice. Call it once the ranks have connected. Until then yielding helps,
 * because Open MPI waits by polling. Afterwards the transport sleeps by itself while it waits. */
void mpi_tuning_stop_yielding(void);

#endif
