mtps_library(net
  SOURCES group.c identity.c keeper.c topology.c transport.c transport_loop.c transport_mpi.c transport_shared.c
    wake.c wire.c wire_step.c
  PUBLIC mtps::base
  PRIVATE MPI::MPI_C m)
