/* Replaces mpi.h in a build that loads Open MPI at run time. Each MPI name that mtps uses stands for a member of one
 * struct, which open_mpi_load() fills from the loaded library. */
#ifndef MTPS_NET_OPEN_MPI_CALLS_H
#define MTPS_NET_OPEN_MPI_CALLS_H

#include "common/net/open_mpi_abi.h"

typedef struct ompi_communicator_t *MPI_Comm;
typedef struct ompi_datatype_t *MPI_Datatype;
typedef struct ompi_errhandler_t *MPI_Errhandler;
typedef struct ompi_request_t *MPI_Request;
typedef struct open_mpi_status MPI_Status;

// NOLINTBEGIN(bugprone-macro-parentheses): these macros declare their arguments
#define OPEN_MPI_FUNCTION(name, ...) int (*name)(__VA_ARGS__);
#define OPEN_MPI_HANDLE(name, type, symbol) type name;
#define OPEN_MPI_CONSTANT(name, value) MPI_##name = (value),
// NOLINTEND(bugprone-macro-parentheses)

struct open_mpi_calls {
    OPEN_MPI_FUNCTIONS(OPEN_MPI_FUNCTION)
    OPEN_MPI_HANDLES(OPEN_MPI_HANDLE)
};
extern struct open_mpi_calls open_mpi_calls;

enum { OPEN_MPI_CONSTANTS(OPEN_MPI_CONSTANT) };

#define MPI_STATUS_IGNORE NULL
#define MPI_STATUSES_IGNORE NULL

#define MPI_Abort open_mpi_calls.Abort
#define MPI_Allgather open_mpi_calls.Allgather
#define MPI_Alltoall open_mpi_calls.Alltoall
#define MPI_Cancel open_mpi_calls.Cancel
#define MPI_Comm_dup open_mpi_calls.Comm_dup
#define MPI_Comm_rank open_mpi_calls.Comm_rank
#define MPI_Comm_set_errhandler open_mpi_calls.Comm_set_errhandler
#define MPI_Comm_size open_mpi_calls.Comm_size
#define MPI_Error_string open_mpi_calls.Error_string
#define MPI_Finalize open_mpi_calls.Finalize
#define MPI_Get_count open_mpi_calls.Get_count
#define MPI_Get_library_version open_mpi_calls.Get_library_version
#define MPI_Init_thread open_mpi_calls.Init_thread
#define MPI_Iprobe open_mpi_calls.Iprobe
#define MPI_Irecv open_mpi_calls.Irecv
#define MPI_Isend open_mpi_calls.Isend
#define MPI_Request_free open_mpi_calls.Request_free
#define MPI_Testsome open_mpi_calls.Testsome
#define MPI_BYTE open_mpi_calls.BYTE
#define MPI_COMM_WORLD open_mpi_calls.COMM_WORLD
#define MPI_ERRORS_RETURN open_mpi_calls.ERRORS_RETURN
#define MPI_REQUEST_NULL open_mpi_calls.REQUEST_NULL

#endif
