mtps_library(ps
  SOURCES
    apply.c apply_rows.c bucket_move.c changed_rows.c control.c each_epoch.c join.c load.c loan.c port.c pulls.c rates.c save.c server.c
    dense_pieces.c mean.c put_rows.c step_sync.c
    rank/combine.c rank/relay.c rank/run.c rank/sender.c
    table/changes.c table/evict.c table/heap.c table/removals.c table/snapshot.c table/spill.c table/table.c
    table/table_move.c
  PUBLIC mtps::base mtps::config mtps::net mtps::store
  PRIVATE mtps::math m)
