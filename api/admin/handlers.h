/* The handlers of members, tokens, issuers, snapshots and archives.
 *
 * A handler responds exactly once, now or later, on the same thread (api/http/request.h). */
#ifndef HOLDFAST_API_ADMIN_HANDLERS_H
#define HOLDFAST_API_ADMIN_HANDLERS_H

struct request;

/* archives.c */
void archives_list(struct request *request);
void archives_post(struct request *request);
void archive_get(struct request *request);
void archive_get_content(struct request *request);

/* cluster.c */
void cluster_get(struct request *request);

/* credentials.c */
void tokens_list(struct request *request);
void token_get(struct request *request);
void token_write(struct request *request); /* PUT, PATCH and DELETE. */
void issuers_list(struct request *request);
void issuer_get(struct request *request);
void issuer_write(struct request *request); /* PUT, PATCH and DELETE. */

/* imports.c */
void import_post(struct request *request);
void import_get(struct request *request);
void import_delete(struct request *request);
void import_batch_put(struct request *request);
void import_end_post(struct request *request);

/* export.c */
void export_get(struct request *request);

/* members.c */
void members_post(struct request *request);
void member_patch(struct request *request);
void member_delete(struct request *request);
void transfer_post(struct request *request);
void time_post(struct request *request);

/* snapshot.c */
void snapshot_get(struct request *request);

#endif
