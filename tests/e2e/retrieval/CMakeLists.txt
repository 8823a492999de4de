mtps_e2e(retrieval_metrics metrics COST 8)
mtps_e2e(retrieval_follow follow COST 12)
