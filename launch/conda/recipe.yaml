# The conda packages, for rattler-build. variants.yaml lists the MPI libraries to build for.
#
#   rattler-build build --recipe launch/conda --variant mpi=openmpi --output-dir build/conda
#
# CMAKE_OPTIONS in the environment is passed to CMake.
context:
  version: "0.17.0"

recipe:
  name: mtps
  version: ${{ version }}

source:
  path: ../..

outputs:
  - package:
      name: mtps
    build:
      string: ${{ mpi }}_h${{ hash }}_${{ build_number }}
      script:
        env:
          CMAKE_OPTIONS: ${{ env.get("CMAKE_OPTIONS", default="") }}
        content:
          - >-
            cmake -B build -G Ninja $CMAKE_ARGS -DMTPS_TESTS=OFF -DMTPS_SERVER=ON
            -DMTPS_MPI=${{ "OFF" if mpi == "nompi" else "ON" }} $CMAKE_OPTIONS
          - cmake --build build --parallel $CPU_COUNT
          - cmake --install build
    requirements:
      build:
        - ${{ compiler("c") }}
        - ${{ stdlib("c") }}
        - cmake >=3.25
        - ninja
        - pkg-config
      host:
        - if: mpi != "nompi"
          then: ${{ mpi }}
        - gnutls
        - hdf5 1.14.* nompi_* # HDF5 2 needs other versions of the AWS libraries than pyarrow
        - jansson
        - libarchive
        - libfyaml
        - libiconv
        - libmicrohttpd
        - openblas
        - openssl
        - xxhash
        - zlib
      run:
        - libopenblas # the other libraries add themselves
      ignore_run_exports:
        from_package:
          - xxhash # only its header is used
    tests:
      - package_contents:
          bin: [mtps]
          lib: [mtps_infer]
          include: [mtps.h]
      - script:
          - test "$(mtps --version)" = "mtps ${{ version }}"
          - mtps train kuairand-mmoe.yaml --set train.max_steps=2 --set data.eval=null
    about:
      summary: Parameter-server trainer for multi-task recommendation models
      license: Apache-2.0 AND CC-BY-4.0 AND CC-BY-SA-4.0 # the last two are those of the example data
      license_file: LICENSE

  - package:
      name: mtps-python
    build:
      noarch: python
      script: python -m pip install --no-deps --no-build-isolation serve/python/
    requirements:
      host:
        - python >=3.9
        - pip
        - setuptools
      run:
        - python >=3.9
        - mtps ==${{ version }}
        - pandas
        - pyarrow
    tests:
      - script:
          - python -c "import mtps, mtps_infer; assert mtps_infer.version() == '${{ version }}'"
    about:
      summary: The Python packages mtps (training) and mtps_infer (scoring)
      license: Apache-2.0
      license_file: LICENSE
