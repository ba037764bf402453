// OpenSSL reads the host's openssl.cnf at its first use. That file is written for the host's OpenSSL: it may name
// providers and settings that ours lacks, as it does on a host in FIPS mode. Martlet's flags set the TLS policy.
// OpenSSL's exit handler is off too: it would free locks that a thread still uses while it closes a connection.
#include <openssl/crypto.h>
#include <stdio.h>
#include <unistd.h>

__attribute__((constructor)) static void initialize_openssl(void) {
    if (OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL) == 1) return;
    fputs("cannot initialize OpenSSL\n", stderr);
    _exit(1);
}
