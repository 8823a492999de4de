mtps_e2e(order order COST 5)
mtps_e2e(outcomes_amounts amounts COST 15)
mtps_e2e(season season COST 80 TIMEOUT 900)
mtps_e2e(season_drawn season ARGS drawn THOROUGH TIMEOUT 900)
