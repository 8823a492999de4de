mtps_e2e(follow_files files)
mtps_e2e(follow_journal journal COST 10)
