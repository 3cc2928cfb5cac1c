import AccessPolicy
import Erasure
import FeatureKit
import Notifications

/// Leads from the inbox to the pages of erasure requests, whose notices come from the ledger.
struct ErasurePages: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) -> [Notice] { [] }

    func address(of notice: Notice) -> String? {
        ErasureFeature.noticeKinds.contains(notice.kind) ? "/erasures/\(notice.about)" : nil
    }
}
