/* The metrics of the process, with the names that all programs give them. */
#include "api/metrics/metrics_node.h"
#include "base/core/incident.h"
#include "base/os/usage.h"

void metrics_write_process(uint64_t started_ms, struct buffer *text)
{
    uint64_t memory_bytes = usage_memory_bytes();

    metric_begin(text, "process_cpu_seconds_total", "counter", "CPU time used by this process.");
    buffer_append_format(text, "process_cpu_seconds_total %.3f\n",
                         (double)usage_processor_ns() / 1e9);
    metric_begin(text, "process_start_time_seconds", "gauge",
                 "Unix time at which this process started.");
    buffer_append_format(text, "process_start_time_seconds %.3f\n", (double)started_ms / 1000);
    if (memory_bytes != 0) {
        metric_number(text, "holdfast_memory_bytes", "gauge",
                      "Memory used by this process, excluding the mapped state file, which the "
                      "kernel can evict at any time; compare with holdfast_memory_limit_bytes.",
                      memory_bytes);
    }
    metric_number(text, "holdfast_memory_limit_bytes", "gauge",
                  "Memory available to this process: the limit of its control group (container or "
                  "service), or else the machine's memory.",
                  usage_memory_limit_bytes(""));
    if (incident_is_observed()) {
        metric_number(text, "holdfast_sentry_sent_total", "counter",
                      "Errors and abnormal exits that Sentry has accepted. Only with --sentry-dsn.",
                      incident_total(INCIDENT_SENT));
        metric_number(
            text, "holdfast_sentry_dropped_total", "counter",
            "Errors and abnormal exits that were not reported to Sentry because of a full queue, a "
            "rate limit, or a rejection by the server. Only with --sentry-dsn.",
            incident_total(INCIDENT_DROPPED));
    }
}
