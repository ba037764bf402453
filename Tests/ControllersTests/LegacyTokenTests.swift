import APIClient
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A token that Kubernetes once made for an account")
struct LegacyTokenTests {
    private let now = Timestamp(seconds: 1_790_000_000)  // 2026-09-21
    private let old = Timestamp(seconds: 1_700_000_000)

    private func secret(_ labels: [String: String], created: Timestamp) -> CoreV1.Secret {
        CoreV1.Secret {
            $0.metadata.name = "default-token-x"
            $0.metadata.creationTimestamp = created
            $0.metadata.labels = labels
        }
    }

    @Test("is made invalid after a year without use, and deleted after another one")
    func ages() {
        let review = LegacyTokenReview(trackedSince: "2025-09-20", now: now)
        #expect(review.isPossible)
        let (used, invalid) = (LegacyTokenReview.lastUsedLabel, LegacyTokenReview.invalidLabel)
        for (labels, outcome) in [
            ([:], "marked"), ([used: "2025-09-20"], "marked"), ([used: "2025-09-21"], "kept"), ([used: "x"], "kept"),
            ([invalid: "2025-09-21"], "kept"), ([invalid: "2025-09-20"], "deleted"), ([invalid: "x"], "marked"),
        ] as [([String: String], String)] {
            #expect(describe(review.write(secret(labels, created: old))) == outcome, "\(labels)")
        }
        #expect(describe(review.write(secret([:], created: now))) == "kept")
    }

    private func describe(_ write: Write?) -> String {
        switch write {
        case nil: "kept"
        case .update(let object, _):
            object.objectMeta.labels[LegacyTokenReview.invalidLabel] == "2026-09-21" ? "marked" : "?"
        case .delete: "deleted"
        default: "?"
        }
    }

    @Test("is left alone until its uses have been recorded for a year")
    func tracking() {
        for since in ["2025-09-21", "", "long ago"] {
            #expect(!LegacyTokenReview(trackedSince: since, now: now).isPossible)
        }
        #expect(LegacyTokenReview(trackedSince: "2025-09-21", now: now, unusedMax: .seconds(24 * 3600)).isPossible)
    }
}
