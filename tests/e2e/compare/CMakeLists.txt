mtps_e2e(compare compare TIMEOUT 600)
mtps_e2e(halving halving)
mtps_e2e(compare_page compare_page)
