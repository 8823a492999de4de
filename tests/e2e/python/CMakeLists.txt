mtps_e2e(python python)
mtps_e2e(data_frames data_frames)
mtps_e2e(notebook notebook)
