mtps_e2e(retrieval_metrics metrics COST 8)
mtps_e2e(retrieval_follow follow EXTENDED "many starts of a job" COST 12)
mtps_e2e(retrieval_hot_start hot_start COST 10)
mtps_e2e(retrieval_roles roles COST 4)
