/* A *haul* is the slow part of updating a mirror: it deletes the objects that are no longer needed, and uploads one
 * checkpoint. It runs on a thread of its own, so that uploads of the journal never wait for it. Internal to this
 * folder. */
#ifndef MTPS_STORE_MIRROR_HAUL_H
#define MTPS_STORE_MIRROR_HAUL_H

#include "common/base/background.h"
#include "common/base/containers/sets.h"
#include "common/store/mirror/index.h"
#include "common/store/mirror/transfer.h"

/* The background job that deletes a mirror's unused objects and uploads one checkpoint. The caller fills a zeroed
 * one in, starts it, and reads it again once it is over. */
struct haul {
    struct transfer transfer;
    struct mirror_files upload; /* the files to upload, as transfer_upload() takes them */
    struct sweep {
        /* Names the uploaded index, the mirror's list of files, on which the clean-up relies: objects that it does
         * not list are unused. The job must have confirmed after that upload that no other job has taken the mirror
         * over. If the name is "", nothing is deleted. */
        struct index_name index;
        struct text_set needed; /* the objects to keep, including all that the mirror's index lists */
        uint64_t next_object;   /* objects that this job numbers from here on are too new for `needed`; never deleted */
    } sweep;
    void (*ended)(void *arg); /* called by the background thread, once its work is over */
    void *arg;

    struct background thread;
    atomic_bool is_over;
    bool has_swept, has_listed;
    struct key_set listed; /* a hash of the name and size of each object that the clean-up has seen in the store */
    enum status status;
    struct error err;
};

enum status haul_start(struct haul *h, struct error *err) MUST_USE;
/* Whether the mirror lacks a sound copy of the file `f`: when the background thread listed the store, the file's
 * object was missing or had the wrong size. */
bool haul_has_missed(const struct haul *h, const struct mirror_file *f);
/* Waits for the background work on the mirror to end, and frees and zeroes `h`. */
void haul_close(struct haul *h);

#endif
