# What the inference library is made of, for the command line and for tests.
mtps_library(infer_core
  SOURCES
    api.c batch_reader.c bundle.c capture.c chunk.c chunk_keys.c counter_states.c embeddings.c loaded.c loaded_sides.c loaded_tables.c
    input_needs.c learnt_items.c loaded_inputs.c lookup.c meter.c named.c named_load.c names.c row_parser.c row_values.c scorer.c version_parts.c
    deferred_counters.c deferred_features.c sent_vectors.c totals_cache.c training_profile.c
    counter_ages.c damage.c loaded_history.c packed_states.c paged.c pieces.c row_features.c row_history.c shown.c
    ../upgrade/bundle.c
    rank/item_cache.c rank/item_groups.c rank/item_reader.c rank/rank.c rank/ranker.c rank/recent_items.c
    rank/encoded_lists.c rank/roles.c rank/shared.c rank/small_tables.c rank/warm_up.c
    recommend/blend.c recommend/item_counts.c recommend/item_source.c
    recommend/catalogue_rows.c recommend/counted.c recommend/item_filter.c recommend/item_vectors.c recommend/items.c recommend/loaded_catalogue.c
    recommend/recommend.c recommend/recommender.c recommend/pages.c recommend/related.c
    recommend/rules.c recommend/sampler.c recommend/sides.c recommend/user.c
  PUBLIC mtps::base mtps::config_core mtps::feature mtps::assemble mtps::model mtps::math_core mtps::arrow)
add_dependencies(mtps_infer_core mtps_build_id)

# libmtps_infer: the same objects with everything below them, but without BLAS, MPI, HDF5
# and YAML. Only mtps_ names are visible (e2e.library checks).
add_library(mtps_infer SHARED
  $<TARGET_OBJECTS:mtps_infer_core> $<TARGET_OBJECTS:mtps_assemble> $<TARGET_OBJECTS:mtps_model>
  $<TARGET_OBJECTS:mtps_feature> $<TARGET_OBJECTS:mtps_math_core> $<TARGET_OBJECTS:mtps_config_core>
  $<TARGET_OBJECTS:mtps_kinds> $<TARGET_OBJECTS:mtps_fmath> $<TARGET_OBJECTS:mtps_base> $<TARGET_OBJECTS:mtps_arrow>)
add_library(Mtps::infer ALIAS mtps_infer)
target_link_libraries(mtps_infer PRIVATE mtps_options Threads::Threads m)
target_include_directories(mtps_infer INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_options(mtps_infer PRIVATE
  -Wl,--gc-sections -Wl,--as-needed -Wl,--no-undefined
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/mtps_infer.map)
set_target_properties(mtps_infer PROPERTIES
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR} EXPORT_NAME infer
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/serve # where MTPS_INFER_LIBRARY of users points to
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/mtps_infer.map)

# What a program that embeds the library needs: cmake --install BUILD --component infer
include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/MtpsInfer)
# Found from where the file is, so that an installed folder may be moved.
file(RELATIVE_PATH up_to_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
configure_file(mtps-infer.pc.in mtps-infer.pc @ONLY)
configure_package_config_file(MtpsInferConfig.cmake.in MtpsInferConfig.cmake INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(MtpsInferConfigVersion.cmake COMPATIBILITY SameMajorVersion)
execute_process(COMMAND gzip -9nc ${CMAKE_CURRENT_SOURCE_DIR}/mtps_infer.3
  OUTPUT_FILE ${CMAKE_CURRENT_BINARY_DIR}/mtps_infer.3.gz COMMAND_ERROR_IS_FATAL ANY)

install(TARGETS mtps_infer EXPORT MtpsInferTargets COMPONENT infer LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(FILES mtps_infer.3 DESTINATION ${CMAKE_INSTALL_MANDIR}/man3 COMPONENT infer)
# Debian packages have the library apart from what compiling needs (cmake/Packages.cmake).
install(TARGETS mtps_infer LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}
  COMPONENT deb_lib NAMELINK_COMPONENT deb_dev EXCLUDE_FROM_ALL)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/mtps_infer.3.gz
  DESTINATION ${CMAKE_INSTALL_MANDIR}/man3 COMPONENT deb_dev EXCLUDE_FROM_ALL)
foreach(component infer "deb_dev;EXCLUDE_FROM_ALL")
  install(EXPORT MtpsInferTargets NAMESPACE Mtps:: DESTINATION ${package_dir} COMPONENT ${component})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/MtpsInferConfig.cmake
    ${CMAKE_CURRENT_BINARY_DIR}/MtpsInferConfigVersion.cmake DESTINATION ${package_dir} COMPONENT ${component})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/mtps-infer.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT ${component})
  install(FILES include/mtps.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT ${component})
  install(FILES examples/score.c DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples COMPONENT ${component})
endforeach()
