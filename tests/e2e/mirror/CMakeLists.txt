mtps_e2e(mirror_resume resume COST 10 EXTENDED "needs rclone")
mtps_e2e(mirror_follow follow COST 20 EXTENDED "needs an S3 server" TIMEOUT 900)
mtps_e2e(mirror_lost_disks lost_disks ARGS 3 1 COST 20 EXTENDED "needs an S3 server" TIMEOUT 900)
mtps_e2e(mirror_20_lost_disks lost_disks ARGS 20 5 THOROUGH TIMEOUT 3600)
