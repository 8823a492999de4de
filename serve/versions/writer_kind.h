/* Who writes into a folder of versions. It decides which checks apply (admission.h). */
#ifndef MTPS_SERVE_VERSIONS_WRITER_KIND_H
#define MTPS_SERVE_VERSIONS_WRITER_KIND_H

enum writer_kind {
    WRITER_EXPORT,  /* `mtps export` */
    WRITER_REISSUE, /* a published model is exported again, without erased ids or withdrawn items */
    WRITER_JOB,     /* `train --publish`, `retrain` or a followed job */
    WRITER_SCRATCH  /* a command that writes a bundle only to read it itself */
};

#endif
