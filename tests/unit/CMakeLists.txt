# One module each, no MPI. The rooms mirror those of the source.
foreach(room base cli compare config feature init math model net prepared ps raw serve store synth worker)
  add_subdirectory(${room})
endforeach()
