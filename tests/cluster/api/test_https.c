/* curl speaks HTTPS with real nodes, and trusts them by the ca.pem of their cluster. Other clients
 * and certificates that change are in tests/interop/test_tls_clients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/ports.h"
#include "tests/lib/cluster/cluster.h"

/* It repeats a request after 503 and 504, and reads no ~/.curlrc. */
#define CURL            "curl -q -sSf --noproxy '*' --retry 6 "
#define TRUSTING        CURL "--cacert ca.pem "
#define ITEM            "/v1/namespaces/default/items/large"
#define EXIT_UNVERIFIED 60 /* Of curl: the certificate is not trusted. */

static struct cluster cluster;
static unsigned port;         /* Of the first node's API, ... */
static unsigned metrics_port; /* ... and of its metrics. */

/* Run a shell's command in the cluster's directory; it must succeed. */
static void run(const char *format, ...) __attribute__((format(printf, 1, 2)));

static void run(const char *format, ...)
{
    char log[CLUSTER_MAX_PATH + 16];
    char command[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(command, sizeof command, format, args);
    va_end(args);
    (void)snprintf(log, sizeof log, "%s/curl.log", cluster.directory);
    assert_true(process_run(log, "cd '%s' && { %s; }", cluster.directory, command));
}

/* Create a key in NAME.key, and write its certificate to NAME.pem. */
static void make_authority(const char *name)
{
    struct command_line cli = {.directory = cluster.directory};

    assert_true(command_line_run(&cli, "tls new '%s/%s.key'", cluster.directory, name));
    assert_true(command_line_run(&cli, "tls ca '%s/%s.key'", cluster.directory, name));
    run("mv holdfast.out %s.pem", name);
    command_line_close(&cli);
}

static int start_cluster(void **state)
{
    static char metrics[64];
    char key[CLUSTER_MAX_PATH];

    (void)state;
    assert_true(cluster_open(&cluster));
    make_authority("ca");
    (void)snprintf(key, sizeof key, "%.140s/ca.key", cluster.directory);
    (void)snprintf(cluster.authority, sizeof cluster.authority, "%s", key);
    port = cluster.nodes[0].api_port;
    metrics_port = port_take();
    (void)snprintf(metrics, sizeof metrics, "--metrics-address=127.0.0.1:%u", metrics_port);
    cluster.nodes[0].extra[0] = metrics;
    assert_true(cluster_start(&cluster));
    return 0;
}

static void tls_1_2_and_1_3_are_served(void **state)
{
    (void)state;
    for (unsigned minor = 2; minor <= 3; minor++) {
        run(TRUSTING
            "--tlsv1.%u --tls-max 1.%u https://127.0.0.1:%u/v1/cluster | grep -q cluster_id",
            minor, minor, port);
    }
}

static void one_certificate_is_trusted_for_any_name(void **state)
{
    static const char *const names[] = {"n1.invalid", "balancer.invalid", "localhost"};

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        run(TRUSTING "--connect-to %s:443:127.0.0.1:%u https://%s/v1/cluster | grep -q cluster_id",
            names[i], port, names[i]);
    }
}

static void the_metrics_address_serves_https(void **state)
{
    (void)state;
    run(TRUSTING "-o metrics https://127.0.0.1:%u/metrics && grep -q ^holdfast_ metrics",
        metrics_port);
}

static void the_certificate_of_another_cluster_is_not_trusted(void **state)
{
    (void)state;
    make_authority("other");
    run(CURL "--cacert other.pem https://127.0.0.1:%u/livez; [ $? = %d ]", port, EXIT_UNVERIFIED);
}

static void plain_http_is_served_on_the_same_port(void **state)
{
    (void)state;
    run(CURL "http://127.0.0.1:%u/livez", port);
}

static void a_large_body_passes_in_both_directions(void **state)
{
    (void)state;
    run("head -c 3000000 /dev/urandom >large");
    run(TRUSTING "-X PUT -H 'Content-Type: application/octet-stream' -H 'Idempotency-Key: large' "
                 "--data-binary @large https://127.0.0.1:%u" ITEM,
        port);
    run(TRUSTING "-o copy https://127.0.0.1:%u" ITEM " && cmp large copy",
        cluster.nodes[1].api_port);
}

static void the_command_line_finds_an_authority_outside_the_data_directory(void **state)
{
    struct command_line cli = {.directory = cluster.directory};

    (void)state;
    assert_true(command_line_run(&cli, "tls ca -e '%s'", cluster.nodes[0].data_directory));
    run("cmp holdfast.out ca.pem");
    assert_true(
        command_line_run(&cli, "member invite n4 -e '%s'", cluster.nodes[0].data_directory));
    assert_true(command_line_has(&cli, "--invitation"));
    command_line_close(&cli);
}

static void the_command_line_reads_certificates_that_were_joined(void **state)
{
    struct command_line cli = {.directory = cluster.directory};

    (void)state;
    make_authority("first");
    run("cat first.pem ca.pem | tr -d '\\n' >joined.pem");
    assert_true(command_line_run(&cli, "ping --ca '%s/joined.pem' -e localhost:%u",
                                 cluster.directory, port));
    command_line_close(&cli);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tls_1_2_and_1_3_are_served),
        cmocka_unit_test(one_certificate_is_trusted_for_any_name),
        cmocka_unit_test(the_metrics_address_serves_https),
        cmocka_unit_test(the_certificate_of_another_cluster_is_not_trusted),
        cmocka_unit_test(plain_http_is_served_on_the_same_port),
        cmocka_unit_test(a_large_body_passes_in_both_directions),
        cmocka_unit_test(the_command_line_finds_an_authority_outside_the_data_directory),
        cmocka_unit_test(the_command_line_reads_certificates_that_were_joined),
    };
    int failed;

    process_limit_test(PROCESS_LIMIT_S);
    failed = cmocka_run_group_tests(tests, start_cluster, NULL);
    cluster_close(&cluster, failed == 0);
    return failed;
}
