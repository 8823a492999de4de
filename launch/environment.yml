# What it takes to build and run mtps, from conda-forge. launch/install.sh makes this environment
# in build/env when the system lacks something. To make it yourself:
#
#   conda env create -f launch/environment.yml
#
# launch/conda.sh reads the dependencies as plain lines, so keep one on each.
name: mtps
channels: [conda-forge, nodefaults]
dependencies:
  - gcc
  - binutils
  - cmake>=3.25
  - ninja
  - pkg-config
  - openmpi>=5
  - hdf5=*=nompi*
  - openblas
  - libfyaml
  - jansson
  - libarchive
  - zlib
  - openssl
  - xxhash
  - libmicrohttpd
  - cmocka
