# The component "wheel": what pyproject.toml puts into site-packages beside the Python sources.
# mtps/native is a prefix, so the program finds its examples as in any other installation.
install(TARGETS mtps RUNTIME DESTINATION mtps/native/bin COMPONENT wheel EXCLUDE_FROM_ALL)
install(DIRECTORY configs datasets DESTINATION mtps/native/share/mtps COMPONENT wheel EXCLUDE_FROM_ALL)
install(PROGRAMS launch/check-cluster.sh launch/retrain.sh DESTINATION mtps/native/share/mtps/launch COMPONENT wheel EXCLUDE_FROM_ALL)
# A wheel cannot hold symbolic links.
install(PROGRAMS $<TARGET_FILE:mtps_infer> RENAME $<TARGET_SONAME_FILE_NAME:mtps_infer>
  DESTINATION mtps_infer COMPONENT wheel EXCLUDE_FROM_ALL)
# pip puts NVIDIA's libraries beside the package: those of the extra `cuda`, and those that PyTorch brings.
if(SKBUILD)
  foreach(folder cublas cuda_nvrtc cu13)
    set_property(TARGET mtps APPEND PROPERTY INSTALL_RPATH "$ORIGIN/../../../nvidia/${folder}/lib")
  endforeach()
endif()
