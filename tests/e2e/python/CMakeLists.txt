mtps_e2e(python python)
mtps_e2e(data_frames data_frames COST 10)
mtps_e2e(notebook notebook COST 10)
mtps_e2e(typed_values typed_values)
