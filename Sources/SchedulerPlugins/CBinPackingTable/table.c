#include "plugin_table.h"

MARTLET_PLUGIN_TABLE("bin-packing", "1.3.0",
                     MARTLET_READS_PEERS | MARTLET_READS_SOFT_RULES | MARTLET_READS_DEVICES |
                         MARTLET_READS_MIX);
