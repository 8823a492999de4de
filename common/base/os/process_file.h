/* What /proc tells about a process of this host. A process that has ended or is hidden has empty files. */
#ifndef MTPS_BASE_OS_PROCESS_FILE_H
#define MTPS_BASE_OS_PROCESS_FILE_H

#include <stdbool.h>
#include <stddef.h>

/* Reads the beginning of /proc/PID/NAME, ends it with 0, and gives its length. */
size_t process_file_read(long pid, const char *name, char *out, size_t size);

/* The places of numbers in /proc/PID/stat, as proc(5) counts them. */
enum process_field { PROCESS_PARENT = 4, PROCESS_GROUP = 5, PROCESS_START_TIME = 22 };
/* Returns one number of /proc/PID/stat, or 0. */
unsigned long long process_file_field(long pid, enum process_field field);

/* Whether the process had this environment variable when it started. */
bool process_file_has_variable(long pid, const char *name);

#endif
