#include "storage/machine/operation_table.h"

#include "storage/import/operations.h"
#include "storage/nouns/operations.h"
#include "storage/tasks/operations.h"

typedef enum status (*execute_cb)(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result);

static const execute_cb functions[] = {
#define OPERATION_ROW(number, name, level, scope, growth, body, execute) [number] = (execute),
    OPERATION_LIST(OPERATION_ROW)
#undef OPERATION_ROW
};

enum status operation_table_execute(struct execution *execution, const struct operation *operation,
                                    struct operation_result *result)
{
    return functions[operation->kind](execution, operation, result);
}
