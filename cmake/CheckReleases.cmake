# Checks that only the folders `upgrade` know of earlier releases: run by CTest as lint.releases.
#
#   cmake -DROOT=<top of the tree> -P CheckReleases.cmake
#
# Other code names no release and compares no builds. It sees what a reader has made of the old data.
cmake_minimum_required(VERSION 3.25)

set(number "(^|[^0-9.])0\\.[1-9][0-9]?\\.[0-9x]($|[^0-9.]|\\.($|[^0-9]))|[Rr]eleases? (up to )?0\\.[0-9]|_0_[0-9]+($|[^0-9A-Za-z])")
set(build "(BUILD_ID|MTPS_VERSION|[^_a-z]build|created_by|trained_by)")
set(comparison "(cmp|strstr|strto[a-z]+|sscanf)\\([^;]*${build}[,)]|upgrade/release\\.h")

set(problems "")
foreach(folder cli common data model ps serve worker)
  file(GLOB_RECURSE files RELATIVE ${ROOT} ${ROOT}/${folder}/*)
  list(FILTER files INCLUDE REGEX "\\.(c|h|def|py|js)$")
  list(FILTER files EXCLUDE REGEX "^${folder}/upgrade/")
  foreach(file ${files})
    file(STRINGS ${ROOT}/${file} lines REGEX "${number}|${comparison}")
    list(FILTER lines EXCLUDE REGEX "^__version__ = |MHD_") # today's release, and that of a library
    if(NOT lines STREQUAL "")
      string(APPEND problems "${file}: ${lines}\n")
    endif()
  endforeach()
endforeach()
if(problems)
  message(FATAL_ERROR "These lines name a release or compare builds. Move the rule into the layer's folder upgrade.\n${problems}")
endif()
