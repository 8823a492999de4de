# The page of runs. Its two files become a part of the program.
set(embedded)
foreach(file run_page.html run_quality.js)
  string(MAKE_C_IDENTIFIER ${file} name)
  set(output ${CMAKE_BINARY_DIR}/generated/${name}.c)
  add_custom_command(OUTPUT ${output}
    COMMAND ${CMAKE_COMMAND} -DINPUT=${CMAKE_CURRENT_SOURCE_DIR}/${file} -DOUTPUT=${output} -DNAME=${name}
            -DHEADER=cli/report/run_page.h -P ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
    DEPENDS ${file} ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
    COMMENT "Putting ${file} into the program" VERBATIM)
  list(APPEND embedded ${output})
endforeach()
mtps_library(report
  SOURCES
    ${embedded} run_importance.c run_page.c run_slices.c run_summary.c
  PUBLIC mtps::base mtps::config PkgConfig::JANSSON
  PRIVATE mtps::worker mtps::store)
