mtps_e2e(objects_read with_store ARGS read.py COST 30 EXTENDED "it needs an S3 server")
mtps_e2e(objects_follow with_store ARGS follow.py COST 60 EXTENDED "it needs an S3 server")
mtps_e2e(objects_remotes with_rclone ARGS remotes.py COST 10 EXTENDED "it needs rclone")
mtps_e2e(objects_refusals with_rclone ARGS refusals.py COST 30 EXTENDED "it needs rclone")
