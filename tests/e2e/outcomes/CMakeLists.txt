mtps_e2e(order order COST 5)
