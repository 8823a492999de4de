mtps_e2e(ckpt_table ckpt_table ROOMS cli common/store worker)
mtps_e2e(vector_folder vector_folder COST 6 ROOMS cli common/config worker)
mtps_e2e(vectors_torch vectors_torch THOROUGH COST 5)
mtps_e2e(vectors_by_id vectors_by_id COST 3 ROOMS cli ps serve worker)
