#include "plugin_table.h"

MARTLET_PLUGIN_TABLE("affinity", "1.1.0", MARTLET_READS_PEERS | MARTLET_READS_SOFT_RULES);
