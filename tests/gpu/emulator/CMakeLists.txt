# The emulated card (docs/internals/testing.md). A program uses it if LD_LIBRARY_PATH names this folder of the build.
set(folder ${CMAKE_BINARY_DIR}/emulated-card)

set(embedded "")
foreach(file module_abi.h prelude.inc hooks.inc)
  cmake_path(GET file STEM name)
  add_custom_command(OUTPUT embedded_${name}.c DEPENDS ${file} ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
    COMMAND ${CMAKE_COMMAND} -DINPUT=${CMAKE_CURRENT_SOURCE_DIR}/${file} -DOUTPUT=embedded_${name}.c
            -DNAME=embedded_${name} -DHEADER=tests/gpu/emulator/compiler.h -P ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake)
  list(APPEND embedded ${CMAKE_CURRENT_BINARY_DIR}/embedded_${name}.c)
endforeach()

set(sources blas.c compiler.c copies.c device.c fiber.c grid.c memory.c modules.c nvrtc.c product.c queue.c streams.c)
add_library(emulator_parts OBJECT ${sources} ${embedded})
target_link_libraries(emulator_parts PUBLIC mtps_options Threads::Threads ${CMAKE_DL_LIBS})
target_compile_definitions(emulator_parts PRIVATE CACHE_FOLDER="${folder}/cache")
# A sanitizer would lose track of the fibers' stacks.
set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS "-O3;-fno-sanitize=all")

# One library has all three names.
add_library(emulated_card MODULE)
target_link_libraries(emulated_card PRIVATE emulator_parts)
target_link_options(emulated_card PRIVATE -Wl,-Bsymbolic)
set_target_properties(emulated_card PROPERTIES OUTPUT_NAME cuda SUFFIX .so.1 LIBRARY_OUTPUT_DIRECTORY ${folder})
add_custom_command(TARGET emulated_card POST_BUILD
  COMMAND ${CMAKE_COMMAND} -E create_symlink libcuda.so.1 ${folder}/libnvrtc.so.13
  COMMAND ${CMAKE_COMMAND} -E create_symlink libcuda.so.1 ${folder}/libcublasLt.so.13)

mtps_test(gpu emulator LINK emulator_parts mtps::base SOURCES child_card.c)
mtps_test(gpu emulated_products LINK emulator_parts mtps::base SOURCES child_card.c OPTIMISED)
