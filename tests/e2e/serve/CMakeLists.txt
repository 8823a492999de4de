mtps_e2e(serve_deltas serve_deltas)
mtps_e2e(serve serve COST 25)
mtps_e2e(serve_page serve_page)
mtps_e2e(serve_page_browser serve_page ARGS browser EXTENDED "needs Chromium")
