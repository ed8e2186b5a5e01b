/* The handlers of health, metrics, documentation and the console.
 *
 * A handler responds exactly once, immediately or later from the same thread
 * (api/http/request.h). */
#ifndef HOLDFAST_API_SERVER_HANDLERS_H
#define HOLDFAST_API_SERVER_HANDLERS_H

struct request;

/* console.c */
void console_get(struct request *request);
void console_redirect(struct request *request);

/* health.c */
void livez_get(struct request *request);
void readyz_get(struct request *request);
void metrics_get(struct request *request);
void problem_get(struct request *request);

/* openapi.c */
void openapi_get(struct request *request);

#endif
