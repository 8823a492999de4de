mtps_e2e(compare compare COST 15)
mtps_e2e(halving halving COST 10)
mtps_e2e(compare_page compare_page)
mtps_e2e(compare_page_browser compare_page ARGS browser EXTENDED "needs Chromium")
