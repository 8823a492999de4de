mtps_e2e(order order COST 5)
mtps_e2e(outcomes_amounts amounts COST 15)
mtps_e2e(season season COST 40 TIMEOUT 900)
