/* The metrics of the process, with the names that all programs give them. */
#include "api/metrics/metrics_node.h"
#include "base/core/incident.h"
#include "base/os/usage.h"

void metrics_write_process(uint64_t started_ms, struct buffer *text)
{
    uint64_t memory_bytes = usage_memory_bytes();

    metric_begin(text, "process_cpu_seconds_total", "counter",
                 "Processor time that this process has used.");
    buffer_append_format(text, "process_cpu_seconds_total %.3f\n",
                         (double)usage_processor_ns() / 1e9);
    metric_begin(text, "process_start_time_seconds", "gauge",
                 "Unix time at which this process started.");
    buffer_append_format(text, "process_start_time_seconds %.3f\n", (double)started_ms / 1000);
    if (memory_bytes != 0) {
        metric_number(text, "holdfast_memory_bytes", "gauge",
                      "Memory of this process, without the state file, which the system can drop "
                      "from memory at any time.",
                      memory_bytes);
    }
    metric_number(text, "holdfast_memory_limit_bytes", "gauge",
                  "Memory that this process may use: the limit of its control group (container, "
                  "service), or the memory of the machine.",
                  usage_memory_limit_bytes(""));
    if (incident_is_observed()) {
        metric_number(text, "holdfast_sentry_sent_total", "counter",
                      "Errors and abnormal exits that Sentry has accepted.",
                      incident_total(INCIDENT_SENT));
        metric_number(text, "holdfast_sentry_dropped_total", "counter",
                      "Errors and abnormal exits that were dropped because of a full queue, a rate "
                      "limit, or a server that rejected them.",
                      incident_total(INCIDENT_DROPPED));
    }
}
