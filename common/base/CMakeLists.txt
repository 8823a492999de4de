mtps_library(base SOURCES round16.c scratch.c status.c duration.c mem.c memory_use.c control_group.c hash.c rng.c log.c threads.c input.c installed.c utf8.c sha256.c PUBLIC Threads::Threads m)
set_source_files_properties(round16.c PROPERTIES COMPILE_OPTIONS -O3) # its loops become vector code
