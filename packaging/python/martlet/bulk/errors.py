"""What the client raises."""

from martlet.bulk.operations import Outcome


class BulkError(Exception):
    """A call failed. `status` is the name of its gRPC status, such as `PERMISSION_DENIED`, or empty."""

    def __init__(self, message: str, status: str = "") -> None:
        super().__init__(message)
        self.status = status


class KubeconfigError(BulkError):
    """A kubeconfig cannot be read, or has a setting that this client does not support."""


class UnknownOutcomeError(BulkError):
    """Operations may or may not have taken effect: those in `unknown`. Others of `outcomes` may have been rejected."""

    def __init__(self, outcomes: list[Outcome]) -> None:
        self.outcomes = outcomes
        self.unknown = [outcome for outcome in outcomes if outcome.unknown]
        first = self.unknown[0]
        super().__init__(f"operation {first.index}: {first.message} ({len(self.unknown)} unknown in total)")


class RejectedError(BulkError):
    """Operations were rejected. `outcomes` has the outcomes of all, and `rejected` those without effect."""

    _SHOWN_MAX = 10

    def __init__(self, outcomes: list[Outcome]) -> None:
        self.outcomes = outcomes
        self.rejected = [outcome for outcome in outcomes if outcome.rejected]
        # In an atomic batch, the other operations have the code 424 and no reason of their own.
        causes = [outcome for outcome in self.rejected if outcome.code != 424]
        lines = [f"  operation {outcome.index}: {outcome.message}" for outcome in causes[:self._SHOWN_MAX]]
        super().__init__("\n".join([f"{len(self.rejected)} of {len(outcomes)} operations were rejected:", *lines]))
