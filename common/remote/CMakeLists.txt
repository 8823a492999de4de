mtps_library(remote
  SOURCES attempts.c client.c entries.c environment.c exchange.c location.c remote.c
  PUBLIC mtps::base)
