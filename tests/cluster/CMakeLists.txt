# The whole protocol in one process: ranks are threads, messages go over loopback
# with seeded delays.
set(toy_sources ../lib/toy.c ../lib/toy_job.c ../lib/toy_cluster.c)
mtps_test(cluster layouts LINK mtps::loopback mtps::ps mtps::worker mtps::math SOURCES ${toy_sources})
mtps_test(cluster block_rows LINK mtps::loopback mtps::ps mtps::worker mtps::math SOURCES ${toy_sources})
mtps_test(cluster transfers LINK mtps::team_run mtps::ps mtps::worker mtps::math SOURCES ${toy_sources})
mtps_test(cluster snapshot LINK mtps::loopback mtps::ps mtps::worker mtps::math mtps::store
          SOURCES ${toy_sources} ../lib/toy_save.c ../lib/rows_digest.c)
mtps_test(cluster tables LINK mtps::loopback mtps::ps mtps::worker mtps::math mtps::store
          SOURCES ${toy_sources} ../lib/toy_save.c ../lib/rows_digest.c)
mtps_add_test(cluster.tables_all test_cluster_tables WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
mtps_test_properties(cluster.tables_all THOROUGH TIMEOUT 1800)
set_tests_properties(cluster.tables_all PROPERTIES ENVIRONMENT "MTPS_THOROUGH=1")
