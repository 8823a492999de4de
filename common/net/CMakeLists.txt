mtps_library(net
  SOURCES changes.c group.c identity.c keeper.c link.c topology.c transport.c transport_loop.c transport_mpi.c transport_shared.c
    wake.c wire.c wire_step.c
  PUBLIC mtps::base
  PRIVATE MPI::MPI_C m)
set_source_files_properties(changes.c PROPERTIES COMPILE_OPTIONS -O3) # its loops become vector code
