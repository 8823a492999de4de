mtps_test(unit remote_settings LINK mtps::remote)
