"""The methods of the bulk service."""

import grpc

import martlet.bulk.v1.bulk_pb2 as pb

_SERVICE = "/martlet.bulk.v1.Bulk/"


class BulkStub:
    """Calls the methods of bulk.proto on a channel."""

    def __init__(self, channel: grpc.Channel) -> None:
        self.Write = channel.unary_unary(_SERVICE + "Write", pb.Batch.SerializeToString, pb.BatchResult.FromString)
        self.WriteOnce = channel.unary_unary(
            _SERVICE + "WriteOnce", pb.Batch.SerializeToString, pb.BatchResult.FromString)
        self.Submit = channel.stream_stream(_SERVICE + "Submit", pb.Batch.SerializeToString, pb.BatchResult.FromString)
        self.Read = channel.unary_stream(_SERVICE + "Read", pb.ReadRequest.SerializeToString, pb.ReadResult.FromString)
        self.Follow = channel.unary_stream(
            _SERVICE + "Follow", pb.FollowRequest.SerializeToString, pb.FollowResult.FromString)
