# What `cmake --install` puts beside the inference library (serve/infer): the program, its
# man page and completions, the pages, and examples, which installed_path() finds.
set(man_page ${CMAKE_BINARY_DIR}/mtps.1.gz)
add_custom_command(OUTPUT ${man_page}
  COMMAND ${CMAKE_SOURCE_DIR}/cli/install/man.sh $<TARGET_FILE:mtps> ${PROJECT_VERSION} > mtps.1
  COMMAND gzip -9nf mtps.1
  DEPENDS mtps ${CMAKE_SOURCE_DIR}/cli/install/man.sh ${CMAKE_SOURCE_DIR}/cli/install/help_records.sh
  WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
add_custom_target(mtps_man ALL DEPENDS ${man_page})

set(zsh_functions site-functions)
if(EXISTS /etc/debian_version AND CMAKE_INSTALL_PREFIX STREQUAL /usr)
  set(zsh_functions vendor-completions)
endif()
# ssh loads no modules on other hosts, so the program remembers where its libraries are.
# A system's own package leaves that to the loader.
if(NOT CMAKE_INSTALL_PREFIX STREQUAL /usr)
  set_target_properties(mtps PROPERTIES INSTALL_RPATH_USE_LINK_PATH ON)
endif()
# Otherwise CMake ends the built program's search path with an empty entry, which means the current folder.
set_target_properties(mtps PROPERTIES BUILD_WITH_INSTALL_RPATH ON)
install(TARGETS mtps RUNTIME COMPONENT mtps)
install(FILES ${man_page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT mtps)
install(FILES cli/install/completion.bash RENAME mtps
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT mtps)
install(FILES cli/install/completion.zsh RENAME _mtps
  DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/${zsh_functions} COMPONENT mtps)
install(DIRECTORY configs datasets DESTINATION ${CMAKE_INSTALL_DATADIR}/mtps COMPONENT mtps)
install(PROGRAMS launch/check-cluster.sh launch/daily.sh launch/retrain.sh launch/slurm.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/mtps/launch COMPONENT mtps)
install(FILES launch/alerts.yaml launch/cronjob.yaml launch/indexed-job.yaml launch/mpijob.yaml launch/mpijob-policy.yaml launch/serve.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/mtps/launch COMPONENT mtps)
install(FILES README.md CHANGELOG.md DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT mtps)
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT mtps)
