mtps_test(unit guess LINK mtps::init SOURCES guess_sample.c)
mtps_test(unit guess_columns LINK mtps::init SOURCES guess_sample.c)
mtps_test(unit guess_forms LINK mtps::init SOURCES guess_sample.c)
mtps_test(unit guess_labels LINK mtps::init m SOURCES guess_sample.c)
