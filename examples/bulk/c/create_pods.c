// Creates many pods with the bulk service, and prints those that are rejected.
//
//     make && .build/create-pods 127.0.0.1:6443 ca.crt TOKEN 10000
//
// protobuf-c encodes the batches and the pods. No gRPC library is needed: a call of Write is an HTTP/2 POST whose
// request and response are one message each, preceded by a zero byte and the length in four bytes, big-endian.
#define _POSIX_C_SOURCE 200809L

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include "kubernetes/core_v1.pb-c.h"
#include "martlet/bulk/v1/bulk.pb-c.h"

enum { BATCH_SIZE = 500, PREFIX_SIZE = 5 };

static _Noreturn void fail(const char *what, const char *why) {
    fprintf(stderr, "create-pods: %s: %s\n", what, why);
    exit(2);
}

// Encodes a message after `offset` zero bytes. The caller frees the data.
static ProtobufCBinaryData pack(const ProtobufCMessage *message, size_t offset) {
    ProtobufCBinaryData packed = {.len = offset + protobuf_c_message_get_packed_size(message)};
    packed.data = calloc(packed.len, 1);
    if (!packed.data) fail("cannot encode a message", "out of memory");
    protobuf_c_message_pack(message, packed.data + offset);
    return packed;
}

// The batch names the resource, so the pod needs no envelope with its kind.
static ProtobufCBinaryData pack_pod(char *name) {
    Kubernetes__Meta__V1__ObjectMeta metadata = KUBERNETES__META__V1__OBJECT_META__INIT;
    metadata.name = name;

    Kubernetes__Core__V1__Container container = KUBERNETES__CORE__V1__CONTAINER__INIT;
    container.name = "main";
    container.image = "registry.example/job:1";
    Kubernetes__Core__V1__Container *containers[] = {&container};

    Kubernetes__Core__V1__PodSpec spec = KUBERNETES__CORE__V1__POD_SPEC__INIT;
    spec.restartpolicy = "Never";
    spec.n_containers = 1;
    spec.containers = containers;

    Kubernetes__Core__V1__Pod pod = KUBERNETES__CORE__V1__POD__INIT;
    pod.metadata = &metadata;
    pod.spec = &spec;
    return pack(&pod.base, 0);
}

// Returns a header or trailer of the last response; NULL if there is none.
static const char *response_field(CURL *curl, const char *name) {
    struct curl_header *field;
    return curl_easy_header(curl, name, 0, CURLH_HEADER | CURLH_TRAILER, -1, &field) == CURLHE_OK ? field->value : NULL;
}

static Martlet__Bulk__V1__BatchResult *call_write(CURL *curl, const Martlet__Bulk__V1__Batch *batch) {
    ProtobufCBinaryData request = pack(&batch->base, PREFIX_SIZE);
    for (int i = 1; i < PREFIX_SIZE; i++) request.data[i] = (uint8_t)((request.len - PREFIX_SIZE) >> (32 - 8 * i));

    char *response;
    size_t response_size;
    FILE *stream = open_memstream(&response, &response_size);
    if (!stream) fail("cannot receive a response", "out of memory");
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)request.len);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, stream);
    CURLcode code = curl_easy_perform(curl);
    fclose(stream);
    free(request.data);
    if (code != CURLE_OK) fail("the call failed", curl_easy_strerror(code));

    const char *status = response_field(curl, "grpc-status");
    if (!status) fail("the call failed", "the server has no bulk service");
    if (strcmp(status, "0") != 0) {
        const char *message = response_field(curl, "grpc-message");
        fail("the call failed", message ? message : "the server gave no reason");
    }
    Martlet__Bulk__V1__BatchResult *result = response_size < PREFIX_SIZE ? NULL
        : martlet__bulk__v1__batch_result__unpack(NULL, response_size - PREFIX_SIZE, (uint8_t *)response + PREFIX_SIZE);
    free(response);
    if (!result) fail("the call failed", "the response cannot be decoded");
    return result;
}

// Creates `count` pods, at most BATCH_SIZE, with numbers from `first`. Returns whether all were accepted.
static bool create_pods(CURL *curl, long first, size_t count) {
    char names[BATCH_SIZE][32];
    Martlet__Bulk__V1__Create creates[BATCH_SIZE];
    Martlet__Bulk__V1__Operation operations[BATCH_SIZE];
    Martlet__Bulk__V1__Operation *pointers[BATCH_SIZE];
    for (size_t i = 0; i < count; i++) {
        snprintf(names[i], sizeof names[i], "job-%ld", first + (long)i);
        martlet__bulk__v1__create__init(&creates[i]);
        creates[i].object = pack_pod(names[i]);
        // With an ID, the same pod can be sent again after a lost connection.
        creates[i].request_id = "run-1";
        martlet__bulk__v1__operation__init(&operations[i]);
        operations[i].id = (uint64_t)first + i;
        operations[i].action_case = MARTLET__BULK__V1__OPERATION__ACTION_CREATE;
        operations[i].create = &creates[i];
        pointers[i] = &operations[i];
    }

    Martlet__Bulk__V1__Target target = MARTLET__BULK__V1__TARGET__INIT;
    target.api_version = "v1";
    target.resource = "pods";
    target.namespace_ = "default";

    Martlet__Bulk__V1__Batch batch = MARTLET__BULK__V1__BATCH__INIT;
    batch.defaults = &target;
    batch.encoding = MARTLET__BULK__V1__ENCODING__ENCODING_KUBERNETES_PROTOBUF;
    batch.view = MARTLET__BULK__V1__VIEW__VIEW_NONE;  // only the outcomes of rejected operations
    batch.n_operations = count;
    batch.operations = pointers;

    Martlet__Bulk__V1__BatchResult *result = call_write(curl, &batch);
    bool accepted = result->n_outcomes == 0;
    for (size_t i = 0; i < result->n_outcomes; i++) {
        const Martlet__Bulk__V1__Outcome *outcome = result->outcomes[i];
        fprintf(stderr, "pod %" PRIu64 ": %" PRId32 " %s\n", outcome->id, outcome->code, outcome->message);
    }
    martlet__bulk__v1__batch_result__free_unpacked(result, NULL);
    for (size_t i = 0; i < count; i++) free(creates[i].object.data);
    return accepted;
}

int main(int argc, char **argv) {
    char *end;
    long count = argc == 5 ? strtol(argv[4], &end, 10) : 0;
    if (count <= 0 || *end) fail("usage", "create-pods HOST:PORT CA-FILE TOKEN COUNT");

    char url[512];
    snprintf(url, sizeof url, "https://%s/martlet.bulk.v1.Bulk/Write", argv[1]);
    struct curl_slist *headers = curl_slist_append(NULL, "content-type: application/grpc");
    headers = curl_slist_append(headers, "te: trailers");
    CURL *curl = curl_easy_init();
    if (!curl || !headers) fail("cannot initialize libcurl", "out of memory");
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2TLS);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_CAINFO, argv[2]);
    curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, argv[3]);

    bool accepted = true;
    for (long first = 0; first < count; first += BATCH_SIZE) {
        accepted &= create_pods(curl, first, count - first < BATCH_SIZE ? (size_t)(count - first) : BATCH_SIZE);
    }
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    return accepted ? 0 : 1;
}
