mtps_test(unit server LINK mtps::ps mtps::worker mtps::math SOURCES ../../lib/toy.c)
mtps_test(unit table LINK mtps::ps)
mtps_test(unit table_snapshot LINK mtps::ps)
