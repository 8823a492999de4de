# The page of runs. run_page.html becomes a part of the program.
set(run_page_c ${CMAKE_BINARY_DIR}/generated/run_page_html.c)
add_custom_command(OUTPUT ${run_page_c}
  COMMAND ${CMAKE_COMMAND} -DINPUT=${CMAKE_CURRENT_SOURCE_DIR}/run_page.html -DOUTPUT=${run_page_c} -DNAME=run_page_html
          -DHEADER=cli/report/run_page.h -P ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
  DEPENDS run_page.html ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
  COMMENT "Putting run_page.html into the program" VERBATIM)
mtps_library(report
  SOURCES
    ${run_page_c} run_importance.c run_page.c run_slices.c run_summary.c
  PUBLIC mtps::base mtps::config PkgConfig::JANSSON
  PRIVATE mtps::worker mtps::store)
