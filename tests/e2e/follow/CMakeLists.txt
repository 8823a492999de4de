mtps_e2e(follow_files files)
mtps_e2e(follow_journal journal COST 10)
mtps_e2e(follow_versions versions COST 8)
mtps_e2e(follow_joins joins COST 10)
