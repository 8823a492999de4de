# build_id.h is made anew in every build, and written when it changed.
pkg_check_modules(OMPI QUIET ompi-c)
if(NOT MTPS_MPI)
  set(mpi none)
elseif(OMPI_VERSION)
  set(mpi "Open MPI ${OMPI_VERSION}")
else()
  set(mpi "standard ${MPI_C_VERSION}")
endif()
set(libraries
  "MPI=${mpi}" "HDF5=${HDF5_VERSION}" "OpenBLAS=${OPENBLAS_VERSION}"
  "libfyaml=${FYAML_VERSION}" "jansson=${JANSSON_VERSION}" "libarchive=${ARCHIVE_VERSION}"
  "libcrypto=${CRYPTO_VERSION}" "libmicrohttpd=${MICROHTTPD_VERSION}")
add_custom_target(mtps_build_id ALL
  COMMAND ${CMAKE_COMMAND}
    -DSOURCE=${CMAKE_SOURCE_DIR} -DOUTPUT=${CMAKE_BINARY_DIR}/generated/build_id.h
    -DVERSION=${PROJECT_VERSION} -DBUILD_TYPE=${CMAKE_BUILD_TYPE}
    "-DCOMPILER=${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}"
    "-DLIBRARIES=${libraries}"
    -P ${CMAKE_SOURCE_DIR}/cmake/BuildId.cmake
  BYPRODUCTS ${CMAKE_BINARY_DIR}/generated/build_id.h
  COMMENT "Naming the build" VERBATIM)
