import CairnKit
import PrescriptionsContract

/// The bodies of the worklist and of counted stock.
extension PrescriptionAPI {
    struct Waiting: Codable, Sendable {
        let prescription, medication: String
        let patient, unit: String?
        /// Of one supply.
        let quantity: Amount
        /// Of all supplies together.
        let remaining: Amount
        let state: PrescriptionStatus
        let written: String
    }

    struct Worklist: Codable, Sendable {
        let prescriptions: [Waiting]
        /// On all pages.
        let total: Int
        /// Whether there is a next page.
        let hasMore: Bool
        /// False while some prescription cannot be read, and so may be missing.
        let complete: Bool

        enum CodingKeys: String, CodingKey {
            case prescriptions, total, complete
            case hasMore = "has_more"
        }
    }

    struct Count: Codable, Sendable {
        let product, quantity: String
        /// Needed for a new product.
        let unit: String?
        /// Whether the quantity is a delivery, and not all that is there.
        let add: Bool?
    }

    struct StockLine: Codable, Sendable {
        let product, unit: String
        /// Below zero if more was dispensed than was recorded.
        let onHand: Double
        /// Whether `onHand` is below zero, or lacks a dispense in another unit.
        let needsCount: Bool
        let countedAt: String?

        var digits: String {
            (onHand < 0 ? "-" : "")
                + "\(Amount(UInt64(exactly: (abs(onHand) * 1_000).rounded()) ?? 0))"
        }

        /// For a terminal.
        var words: String {
            "\(product): \(digits) \(unit)" + (needsCount ? "; count it again" : "")
        }

        enum CodingKeys: String, CodingKey {
            case product, unit
            case onHand = "on_hand"
            case needsCount = "needs_count"
            case countedAt = "counted_at"
        }
    }

    struct Stock: Codable, Sendable {
        let products: [StockLine]
    }
}
