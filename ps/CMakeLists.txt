mtps_library(ps
  SOURCES apply.c combine.c control.c cut.c evict.c join.c load.c memo.c move.c port.c rates.c relay.c removals.c run.c save.c
    sender.c server.c table.c table_move.c turn.c
  PUBLIC mtps::base mtps::config mtps::net mtps::store
  PRIVATE mtps::math m)
