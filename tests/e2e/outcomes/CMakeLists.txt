mtps_e2e(order order COST 5)
mtps_e2e(outcomes_amounts amounts COST 15)
