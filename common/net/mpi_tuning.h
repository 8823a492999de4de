/* Settings of Open MPI that suit the messages of a step. Other MPI libraries ignore them. */
#ifndef MTPS_NET_MPI_TUNING_H
#define MTPS_NET_MPI_TUNING_H

/* Tunes Open MPI by environment variables, unless the user has set them. Call it before MPI_Init. */
void mpi_tuning_before_init(void);

/* Stops Open MPI from yielding the core; call it once the ranks have met. With more ranks than cores, Open MPI gives
 * up the core for a whole time slice at every poll that finds nothing. That suits its own waits at the start, but
 * the transport's waits sleep. */
void mpi_tuning_stop_yielding(void);

#endif
