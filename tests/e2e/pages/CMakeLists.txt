# Pages, each by the commands it prints (readme.sh): e2e.readme, e2e.page_NAME.
file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/*.md ${CMAKE_SOURCE_DIR}/docs/*.md
     ${CMAKE_SOURCE_DIR}/docs/*/*.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${pages})
foreach(page IN LISTS pages)
  file(STRINGS ${page} commands REGEX "^```sh")
  if(commands)
    get_filename_component(name ${page} NAME_WE)
    string(TOLOWER "${name}" name)
    string(REGEX REPLACE "[^a-z0-9]" "_" name "page_${name}")
    string(REPLACE page_readme readme name ${name})
    file(RELATIVE_PATH page ${CMAKE_SOURCE_DIR} ${page})
    if(page STREQUAL docs/internals/gpu.md) # the manual has a page of the same name
      set(name page_gpu_internals)
    endif()
    set(cost 4)
    if(name STREQUAL readme)
      set(cost 30)
    endif()
    mtps_e2e(${name} readme ARGS ${page} TIMEOUT 300 COST ${cost})
  endif()
endforeach()

mtps_e2e(site site EXTENDED "needs MkDocs" TIMEOUT 300 COST 20)
