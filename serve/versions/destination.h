/* The place where an export or a running job publishes its versions: a folder, or an address in an object store.
 *
 * In both cases the writer fills a temporary subfolder of `folder`, and calls destination_commit(). For an address,
 * `folder` is a local copy of the store's contents. A version is first uploaded, and only then committed under its
 * number in that copy. So a job's newest local version is always the one that is served from the store. A failed
 * upload is handled like a full disk: that version is not published, and the next one includes its changes.
 *
 * One thread at a time calls these functions. An open destination must not be moved in memory. */
#ifndef MTPS_SERVE_VERSIONS_DESTINATION_H
#define MTPS_SERVE_VERSIONS_DESTINATION_H

#include "common/base/background.h"
#include "serve/versions/bucket_cache.h"
#include "serve/versions/bucket_lease.h"
#include "serve/versions/erasures.h"
#include "serve/versions/model_name.h"
#include "serve/versions/writer_kind.h"

struct mtps_model;

/* An outage of the store. After the store has failed, a thread waits for it to answer again. Until then uploads fail
 * at once, since each could otherwise stop training for as long as a silent store takes to time out. */
struct store_outage {
    /* Waits until the object store answers again. It is joined once the job has noticed that the outage is over. */
    struct background thread;
    atomic_bool is_over, stop;
    struct error why;
};

/* An open folder or address of versions. Callers may read the first three members. */
struct destination {
    struct version_folder folder;
    char address[PATH_MAX];   /* without a final slash; empty for a folder */
    struct erasures erasures; /* the erased ids, as destination_read_erasures() last read them */

    enum writer_kind writer;
    /* The job's checkpoint.mirror, by which a restarted job recognises its own lease on the address. It is used only
     * while the address is being claimed. */
    const char *mirror;
    struct bucket_lease lease;   /* a job's lease on its address */
    struct lock *lock;           /* keeps other jobs from publishing into the same local folder */
    struct known_versions known; /* the versions in a job's folder */
    bool is_temporary;           /* `folder` is an export's temporary local copy of the address */
    struct bucket_cache cache;   /* fetches versions from the address into the folder */
    /* The objects at the address, as listed when the destination was opened, or just before the latest upload. */
    struct bucket_index index;
    uint64_t generation;   /* the number of a job's own subfolder at the address (bucket_index.h); 0 for an export */
    char target[PATH_MAX]; /* where uploads go: the address, or the job's own subfolder there */
    uint64_t uploaded;     /* the version that was uploaded last */
    struct named_version served; /* the newest bundle, when it was last looked for */
    struct store_outage outage;
    uint64_t erasures_stamp; /* a stamp of the file that `erasures` were read from, to notice changes */
};

/* Opens the folder or address to which an export writes its version. A folder is not created yet, and the local copy
 * of an address lies in $TMPDIR. Close *d also after a failure. */
enum status destination_open(struct destination *d, const char *place, enum writer_kind writer,
                             struct error *err) MUST_USE;
struct job_place {
    const char *place; /* a folder or an address */
    /* If `place` is an address, the local folder for a copy of its versions. Only the served version is kept there. */
    const char *copy;
    const char *mirror; /* checkpoint.mirror, by which a restart recognises its own lease; or NULL */
};
/* Opens the folder or address to which a job publishes, and claims it for this job alone; ST_BUSY if another job has
 * it. Close *d also after a failure. */
enum status destination_claim(struct destination *d, struct job_place job, struct error *err) MUST_USE;
/* Whether a job could write versions into this folder. It changes nothing, and any address passes. */
enum status destination_check(const char *place, struct error *err) MUST_USE;
void destination_close(struct destination *d);

/* ---- for admission.c ---- */

enum status destination_refuse_single_version(const char *place, struct error *err) MUST_USE;
/* Creates a new subfolder at the address, into which this job will upload its versions. A job that published there
 * earlier can then no longer do so. ST_BUSY if such a job is still running. */
enum status destination_begin_generation(struct destination *d, struct error *err) MUST_USE;
/* Creates the local folder of a job's versions and locks it, unless this destination already holds the lock. ST_BUSY
 * if another job holds it. */
enum status destination_lock(struct destination *d, struct error *err) MUST_USE;

/* ---- the versions that are there, whoever wrote them ---- */

/* Returns the highest version's number, or 0. In a job, any thread may ask. */
uint64_t destination_newest(const struct destination *d);
/* ST_CANTCREATE if there is a version with this number. */
enum status destination_check_free(const struct destination *d, uint64_t version, struct error *err) MUST_USE;
/* Lists the numbers of the versions that might have been written by `mtps export` as bundles. For an object store,
 * that excludes the versions that a job has published, and ONNX graphs. For a folder, all versions are listed. */
enum status destination_list_exports(const struct destination *d, struct version_numbers *out,
                                     struct error *err) MUST_USE;
/* Makes sure that `folder` has this version, if the destination has it. ST_DATA or ST_NOINPUT if it
 * is damaged or incomplete at the address. */
enum status destination_fetch(struct destination *d, uint64_t version, struct error *err) MUST_USE;
/* Downloads one file into `folder`, if the address has it. `name` is relative to both. */
enum status destination_fetch_file(const struct destination *d, const char *name, struct error *err) MUST_USE;

/* ---- writing ---- */

struct new_version {
    uint64_t number;
    bool has_given_number;        /* the user chose the number; it stays even if a higher version exists */
    const char *run;              /* the run directory or checkpoint that an export was given */
    const char *name;             /* the model's name in a bundle; NULL for an ONNX graph */
    const char *temp;             /* the temporary folder with the version's files, from version_folder_temp() */
    const struct part_ids *parts; /* the shared files (parts) that this version refers to, or NULL */
    /* The name of a file in the destination's top folder that this version needs, such as Triton's config.pbtxt; or
     * NULL. */
    const char *beside;
    bool is_tried_again;          /* the caller will retry, so a failing upload is given up early */
    const char *bundle;           /* the bundle's file; for an ONNX graph, the one that it was made from */
    struct added_erasures erased; /* the ids that have been erased from the version's model */
    bool is_followed;
};
/* Makes the version appear, whole or not at all. After a failure at an address, it may exist there
 * all the same. ST_CANTCREATE if its number is taken, and ST_BUSY if a later job has taken the
 * address over. err must not be NULL. */
enum status destination_commit(struct destination *d, const struct new_version *v, struct error *err) MUST_USE;

/* Records that the local copy of the version just committed equals the uploaded one, so that the next job with this
 * local folder need not download it. It lists the store once. A failure only means that the version is downloaded
 * again. */
void destination_note_upload(struct destination *d);

/* destination_trim() removes all but the newest `keep` versions that a job has published. Exported versions always
 * stay. It then removes the shared files (parts) that no remaining version uses, except those in `in_use`, which may
 * be NULL.
 *
 * With DESTINATION_KEEP_ALL as `keep`, it removes only unused local parts, and leaves an object store alone. A job
 * passes its real limit right after committing a version, and DESTINATION_KEEP_ALL at any other time. */
#define DESTINATION_KEEP_ALL SIZE_MAX
enum status destination_trim(struct destination *d, size_t keep, const struct part_ids *in_use,
                             struct error *err) MUST_USE;

/* Removes a version at once. The shared files (parts) that it uses stay until the next destination_trim(). Parts
 * that the job uploaded before it was last restarted stay longer, until all versions that it published between the
 * same two starts are removed. */
enum status destination_remove(struct destination *d, uint64_t version, struct error *err) MUST_USE;

/* ---- erased ids ---- */

/* Brings d->erasures up to date; at an address, as of the last listing. */
enum status destination_read_erasures(struct destination *d, struct error *err) MUST_USE;
/* A destination keeps a list of the ids that `mtps forget` has erased. destination_check_erasures() gives
 * ST_MISMATCH if the new version still contains a listed id, because that id was never erased from its run.
 * destination_record_erasures() adds the ids that were erased from the version's run to the list. admission.c calls
 * both. */
enum status destination_check_erasures(struct destination *d, struct new_version *v, struct error *err) MUST_USE;
enum status destination_record_erasures(struct destination *d, struct new_version *v, struct error *err) MUST_USE;

/* Callbacks that write some earlier versions again, without the erased ids. */
struct version_renewer {
    bool (*owns)(void *arg, const struct destination *d, uint64_t version);
    /* Writes a version anew, without the erased ids. The old version's files have already been removed, but it is
     * still open as `old`. If writing fails, the version stays removed. */
    void (*renew)(void *arg, uint64_t version, const struct mtps_model *old);
    void *arg;
};
/* Deals with the earlier versions that still contain newly erased ids, so that no rollback serves those ids. A
 * published version is rewritten without them by `renewer`, or deleted if that is NULL. An exported one is
 * withdrawn (serve/infer/withdrawn.h). Call it once version `clean`, which lacks the ids, has been committed. A failure is a warning, and the
 * next call tries again. */
void destination_sweep_erased(struct destination *d, uint64_t clean, const struct version_renewer *renewer);

/* Removes what killed exports and jobs have left in a local folder: temporary files, and parts that no version uses.
 * The files of a running job stay, and so do those of an export that is running on this host. */
enum status destination_remove_leftovers(struct destination *d, struct error *err) MUST_USE;

/* The seconds after which a failing request to the object store is abandoned, if it can be made again later. The
 * limit is short because training is blocked during the request. */
enum { DESTINATION_PATIENCE_S = 5 };

#endif
