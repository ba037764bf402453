MARTLET ?= martlet
NAME := example

.PHONY: all test
all: libmartlet-$(NAME).so

test: libmartlet-$(NAME).so
	$(MARTLET) scheduler test $<

# Martlet rejects a library that others can write to.
libmartlet-%.so: %.c martlet_scheduler.h
	$(CC) -std=c11 -O2 -Wall -shared -fPIC $< -o $@
	chmod go-w $@

libmartlet-%.so: %.rs
	rustc --edition 2021 -O --crate-type cdylib --crate-name strategy $< -o $@
	chmod go-w $@
