set(callers_of_mpi transport_mpi.c transport_mpi_receive.c transport_mpi_send.c)
mtps_library(net
  SOURCES
    copies.c dense_delta.c group.c identity.c key_order.c lane_sum.c link.c mpi_network.c mpi_tuning.c open_mpi.c
    open_mpi_search.c progress_thread.c sleepers.c step_profile.c topology.c transport.c transport_shared.c wake.c
    wire.c wire_step.c ${callers_of_mpi}
  PUBLIC mtps::base
  PRIVATE m PkgConfig::JANSSON ${CMAKE_DL_LIBS})
if(MTPS_MPI)
  target_link_libraries(mtps_net PRIVATE MPI::MPI_C)
else()
  set_source_files_properties(${callers_of_mpi} PROPERTIES COMPILE_DEFINITIONS MTPS_LOADS_MPI)
endif()
set_source_files_properties(copies.c dense_delta.c key_order.c PROPERTIES COMPILE_OPTIONS -O3) # their loops become vector code
