# Debian: apt-get install make gcc libcurl4-openssl-dev libprotobuf-c-dev libprotobuf-dev protobuf-c-compiler
PROTO ?= ../../../proto
BUILD ?= .build
CFLAGS ?= -Wall -Wextra

# The service, the core API group, and what that imports.
protos = martlet/bulk/v1/bulk martlet/schema google/protobuf/descriptor \
	kubernetes/core_v1 kubernetes/meta_v1 kubernetes/intstr kubernetes/quantity kubernetes/runtime

# Without -std=c11, the compiler defines `linux`, which is the name of a field.
$(BUILD)/create-pods: create_pods.c
	mkdir -p $(BUILD)
	protoc-c -I $(PROTO) -I /usr/include --c_out=$(BUILD) $(protos:=.proto)
	$(CC) -std=c11 $(CFLAGS) -I $(BUILD) -o $@ $< $(protos:%=$(BUILD)/%.pb-c.c) -lprotobuf-c -lcurl
