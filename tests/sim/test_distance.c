/* Runs each scenario of scenarios.c with separate connections and with a shared one, and prints its
 * figures. They are measured on the virtual clock, so they are the same on every machine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "tests/sim/scenarios.h"

static void meets_its_targets(void **state)
{
    struct sim *sim = sim_open(4711);
    bool has_failed;

    scenario_run(sim, *state);
    has_failed = sim_has_failed(sim);
    if (has_failed) {
        print_error("%s\n", sim_failure(sim));
    }
    sim_close(sim);
    assert_false(has_failed);
}

int main(void)
{
    struct CMUnitTest tests[2 * SCENARIOS];
    struct scenario_run runs[2 * SCENARIOS];
    char names[2 * SCENARIOS][80];

    for (unsigned i = 0; i < 2 * SCENARIOS; i++) {
        runs[i] = (struct scenario_run){
            .number = i / 2, .shares_connection = i % 2 == 1, .figures = stdout};
        (void)snprintf(names[i], sizeof names[i], "%s%s", scenario_name(runs[i].number),
                       runs[i].shares_connection ? "_on_a_shared_connection" : ""); /* Fits. */
        tests[i] = (struct CMUnitTest){
            .name = names[i], .test_func = meets_its_targets, .initial_state = &runs[i]};
    }
    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
