/* A plain MPI program: if it fails on a network, mtps is not at fault there. */
#include <mpi.h>

enum { N_VALUES = 100000 }; /* too many for one packet, or for an eager message */

int main(int argc, char **argv)
{
    static int values[N_VALUES];
    int threads, n_ranks;
    MPI_Comm all;
    MPI_Init_thread(&argc, &argv, MPI_THREAD_MULTIPLE, &threads);
    MPI_Comm_dup(MPI_COMM_WORLD, &all);
    MPI_Comm_size(all, &n_ranks);
    for (int i = 0; i < N_VALUES; i++) values[i] = i;
    MPI_Allreduce(MPI_IN_PLACE, values, N_VALUES, MPI_INT, MPI_SUM, all);
    MPI_Finalize();
    for (int i = 0; i < N_VALUES; i++)
        if (values[i] != i * n_ranks) return 1;
    return 0;
}
