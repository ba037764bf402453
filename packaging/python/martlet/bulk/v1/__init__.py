"""The messages and the stub of bulk.proto, under the names that gRPC's tools give them.

`bulk_pb2` is generated when the wheel is built.
"""
