import ChainStore
import Contracts
import Crypto
@testable import FeatureKit
import Foundation
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import RecordStore
import Testing
@testable import Vault

extension Vault {
    /// Removes what there is of the packs that hold a version, wherever it lies.
    func lose(_ locator: Identifier) async throws {
        for pack in try catalogue.packs(holding: locator) {
            _ = await release(try catalogue.record(of: pack), isHasty: false)
        }
    }
}
