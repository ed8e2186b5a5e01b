/* Status notifications to systemd, for services with Type=notify; see sd_notify(3).
 *
 * They are sent to the socket named in NOTIFY_SOCKET, if that is set. Main thread only. */
#ifndef HOLDFAST_DAEMON_SUPERVISOR_H
#define HOLDFAST_DAEMON_SUPERVISOR_H

#define SUPERVISOR_READY    "READY=1"
#define SUPERVISOR_STOPPING "STOPPING=1"

/* Send @state to the supervisor. Blocks while its socket is full. A failure is only logged. */
void supervisor_tell(const char *state);

#endif
