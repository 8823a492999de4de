#!/usr/bin/env bash
# Runs compile_kernels, its argument, with the NVRTC of the wheel's extra, which launch/install.sh extended installs.
# shellcheck source=tests/e2e/lib.sh
. "$TOP/tests/e2e/lib.sh"

folder=$(compgen -G "$TOP/build/python/lib/*/site-packages/nvidia/cuda_nvrtc/lib") || skip "NVRTC is not installed"
LD_LIBRARY_PATH=$folder "$1" 75 90
