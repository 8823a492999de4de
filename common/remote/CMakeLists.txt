mtps_library(remote
  SOURCES
    attempts.c aws_profile.c azure_keys.c client.c entries.c environment.c exchange.c failures.c location.c rclone_log.c
    remote.c upload_process.c
  PUBLIC mtps::base)
