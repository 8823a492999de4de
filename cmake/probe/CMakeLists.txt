# Looks for what mtps needs and builds nothing: launch/install.sh learns from it what is missing.
cmake_minimum_required(VERSION 3.25)
project(mtps_probe LANGUAGES C)
include(${CMAKE_CURRENT_SOURCE_DIR}/../Dependencies.cmake)
