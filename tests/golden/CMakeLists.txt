# Against tensors of an independent implementation; generate.py wrote them.
mtps_test(golden golden LINK mtps::reference SOURCES golden_file.c)
mtps_test(golden sequences LINK mtps::model mtps::config SOURCES golden_file.c)
