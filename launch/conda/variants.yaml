mpi: [openmpi, mpich, nompi]
c_compiler: [gcc]
c_stdlib: [sysroot]
c_stdlib_version: ["2.28"] # the oldest glibc that the packages run on
