/* Prints the text of --help, wrapped at 80 columns. */
#include <stdio.h>
#include <string.h>

#include "daemon/settings/options.h"
#include "daemon/settings/setting.h"

#define COLUMN 28 /* The column at which descriptions begin. */
#define WIDTH  80

static void print_words(const char *text)
{
    size_t column = COLUMN;

    while (*text != '\0') {
        size_t size = strcspn(text, " ");

        if (column > COLUMN && column + 1 + size > WIDTH) {
            (void)printf("\n%*s", COLUMN, "");
            column = COLUMN;
        }
        column += (size_t)printf("%s%.*s", column > COLUMN ? " " : "", (int)size, text);
        text += size + strspn(text + size, " ");
    }
    (void)putchar('\n');
}

/* If fewer than two spaces would follow the flag, its description starts on the next line. */
static void print_flag(const char *flag, const char *text)
{
    if (strlen(flag) + 4 > COLUMN) {
        (void)printf("  %s\n%*s", flag, COLUMN, "");
    } else {
        (void)printf("  %-*s", COLUMN - 2, flag);
    }
    print_words(text);
}

static void print_setting(const struct setting *setting)
{
    bool has_default = setting->fallback != NULL && setting->kind != SETTING_SWITCH;
    char flag[64];
    char text[512];

    (void)snprintf(flag, sizeof flag, "--%s%s%s", setting->name,
                   setting->placeholder == NULL ? "" : " ",
                   setting->placeholder == NULL ? "" : setting->placeholder);
    (void)snprintf(text, sizeof text, "%s%s%s%s", setting->help, has_default ? " [" : "",
                   has_default ? setting->fallback : "", has_default ? "]" : "");
    print_flag(flag, text);
}

void options_print_help(void)
{
    const struct setting *setting;

    (void)fputs("holdfastd runs one node of a Holdfast cluster, which stores the state of agents\n"
                "and sessions on three or more nodes.\n"
                "\n"
                "usage: holdfastd --name NAME [FLAG...]\n"
                "       holdfastd --dev [FLAG...]\n"
                "\n"
                "To run three nodes on one machine, start each in its own terminal. For n1:\n"
                "  holdfastd --name n1 --data-dir n1 --api-address 127.0.0.1:7080 \\\n"
                "      --peer-address 127.0.0.1:7081 --initial-cluster \\\n"
                "      n1=127.0.0.1:7081,n2=127.0.0.1:7181,n3=127.0.0.1:7281\n"
                "\n"
                "Each flag can also be set with an environment variable (HOLDFAST_DATA_DIR for\n"
                "--data-dir) or in the configuration file (data-dir = \"/var/lib/holdfast\"). A\n"
                "flag overrides the variable, and the variable overrides the file.\n"
                "\n" SETTING_SYNTAX "\n"
                "Flags, with their defaults in brackets:\n",
                stdout);
    for (size_t i = 0; (setting = setting_at(i)) != NULL; i++) {
        const char *title = setting_group_title(setting);

        if (title != NULL) {
            (void)printf("\n%s flags:\n", title);
        }
        print_setting(setting);
    }
    (void)fputs("\nOther flags:\n", stdout);
    print_flag("--dev", "run a disposable node for development and tests on a free loopback port, "
                        "and print its URL; ignores the file and the variables, and deletes its "
                        "data when it stops");
    print_flag("--stop-on-eof", "with --dev: also stop when standard input is closed");
    print_flag("--config FILE", "read settings from FILE");
    print_flag("--check-config", "validate the settings without using the network, and exit");
    print_flag("--help, --version", "print this help or the version, and exit");
    (void)fputs("\n"
                "Exit status: 0 stopped by SIGTERM or SIGINT, 1 failure (see the log), 2 invalid\n"
                "setting, 3 damaged data directory, 4 removed or in another cluster, 5 later\n"
                "version needed, 6 stuck thread. A restart does not help after 2 to 5.\n",
                stdout);
}
