mtps_library(net
  SOURCES
    copies.c dense_delta.c group.c identity.c key_order.c link.c mpi_tuning.c progress_thread.c topology.c
    transport.c transport_mpi.c transport_shared.c wake.c wire.c wire_step.c
  PUBLIC mtps::base
  PRIVATE MPI::MPI_C m ${CMAKE_DL_LIBS})
set_source_files_properties(copies.c dense_delta.c key_order.c PROPERTIES COMPILE_OPTIONS -O3) # their loops become vector code
