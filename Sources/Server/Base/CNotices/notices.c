#include "martlet_notices.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

// packaging/release.sh puts the files beside its copy of the sources.
static const unsigned char licenses[] = {
#if __has_embed("../../../../notices/licenses.txt")
#embed "../../../../notices/licenses.txt" suffix(, )
#endif
    0};

static const unsigned char bill_of_materials[] = {
#if __has_embed("../../../../notices/sbom.cdx.json")
#embed "../../../../notices/sbom.cdx.json" suffix(, )
#endif
    0};

const char *martlet_licenses(void) { return (const char *)licenses; }

const char *martlet_bill_of_materials(void) { return (const char *)bill_of_materials; }
