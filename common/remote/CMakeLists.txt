mtps_library(remote
  SOURCES attempts.c client.c entries.c exchange.c location.c remote.c
  PUBLIC mtps::base)
