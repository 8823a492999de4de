mtps_e2e(init init COST 30)
mtps_e2e(init_paddlerec init_paddlerec)
mtps_e2e(init_easyrec init_easyrec)
mtps_e2e(init_retrieval init_retrieval)
