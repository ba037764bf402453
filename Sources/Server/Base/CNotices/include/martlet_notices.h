// What packaging/notices.py writes before a build. Both texts are empty after a plain `swift build`.
#ifndef MARTLET_NOTICES_H
#define MARTLET_NOTICES_H

// Returns the licenses and notices of Martlet and of what it links.
const char *martlet_licenses(void);

// Returns the bill of materials as CycloneDX JSON.
const char *martlet_bill_of_materials(void);

#endif
