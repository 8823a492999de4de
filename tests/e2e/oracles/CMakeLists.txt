foreach(oracle rows metrics steps)
  mtps_e2e(oracle_${oracle} oracles ARGS ${oracle} 0..99 --wrong-rules THOROUGH TIMEOUT 1800)
endforeach()
