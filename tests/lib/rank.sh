#!/bin/sh
# Prints the rank that mpirun has given to the calling process, or 0.
echo "${OMPI_COMM_WORLD_RANK:-${PMI_RANK:-0}}"
