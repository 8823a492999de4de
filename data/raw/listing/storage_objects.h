/* Implements the functions of storage.h, such as listing a folder, for addresses in an object store. */
#ifndef MTPS_DATA_RAW_LISTING_STORAGE_OBJECTS_H
#define MTPS_DATA_RAW_LISTING_STORAGE_OBJECTS_H

#include "data/raw/listing/storage.h"

int objects_stat(const char *address, struct storage_info *out);
bool objects_has(const char *folder, const char *name);
int objects_list(const char *address, struct storage_folder *out);
enum status objects_read(const char *address, char **text, size_t *n, struct error *err) MUST_USE;

#endif
