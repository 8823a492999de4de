mtps_e2e(changes changes ARGS 0..4 6489 6593 63393 COST 9)
mtps_e2e(changes_long changes ARGS new+0..99 THOROUGH COST 150)
