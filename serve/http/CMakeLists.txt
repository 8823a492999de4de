# The server: all but transport/http.c knows nothing of sockets. page.html becomes a part of the program.
set(page_c ${CMAKE_BINARY_DIR}/generated/page_html.c)
add_custom_command(OUTPUT ${page_c}
  COMMAND ${CMAKE_COMMAND} -DINPUT=${CMAKE_CURRENT_SOURCE_DIR}/page.html -DOUTPUT=${page_c} -DNAME=page_html
          -DHEADER=serve/http/page.h -P ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
  DEPENDS page.html ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
  COMMENT "Putting page.html into the program" VERBATIM)
mtps_library(http
  SOURCES
    ${page_c} batcher.c bucket_watch.c counts.c folder_watch.c metrics.c models.c router.c served.c server.c service.c
    skew_metrics.c skew_rules.c skew_sample.c skew_watch.c
    access/secrets.c access/sites.c access/tokens.c
    list_log/list_columns.c list_log/list_files.c list_log/list_log.c list_log/list_rows.c list_log/list_values.c protocol/log_json.c
    protocol/ask.c protocol/describe.c protocol/features_json.c protocol/jsonout.c protocol/kserve.c protocol/pad.c
    protocol/members.c protocol/params_json.c protocol/rank_json.c protocol/recommend_json.c protocol/rows_json.c
    protocol/absent.c protocol/cells.c protocol/tensor.c
    transport/closing.c transport/deadlines.c transport/door.c transport/head.c transport/target.c
  PUBLIC mtps::versions mtps::infer_core Threads::Threads
  PRIVATE PkgConfig::CRYPTO)
if(GNUTLS_FOUND)
  target_sources(mtps_http PRIVATE access/tls.c access/tls_trial.c)
  target_link_libraries(mtps_http PRIVATE PkgConfig::GNUTLS)
else()
  target_sources(mtps_http PRIVATE access/tls_absent.c)
endif()
if(MICROHTTPD_FOUND)
  target_sources(mtps_http PRIVATE transport/http.c)
  target_link_libraries(mtps_http PRIVATE PkgConfig::MICROHTTPD)
else()
  target_sources(mtps_http PRIVATE transport/http_absent.c)
endif()
