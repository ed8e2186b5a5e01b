#include "tests/lib/servers/browser.h"

#include <stdio.h>
#include <unistd.h>

#include "base/core/check.h"

void browser_start(struct process *browser, const char *directory, const char *url)
{
    char profile[512];
    char log_path[512];
    const char *arguments[] = {
        BROWSER,
        "--headless",
        "--disable-gpu",
        "--disable-dev-shm-usage",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--no-first-run",
        "--no-proxy-server",
        "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1",
        profile,
        url,
        geteuid() == 0 ? "--no-sandbox" : NULL,
        NULL,
    };

    (void)snprintf(profile, sizeof profile, "--user-data-dir=%s/browser", directory);
    (void)snprintf(log_path, sizeof log_path, "%s/browser.log", directory);
    CHECK(process_start(browser, arguments, NULL, log_path));
}
